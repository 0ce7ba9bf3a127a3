# The history of files: what counts as a change, what is kept, and the database.
quorate_shell(cfs_history
    database.cc retention.cc tracker.cc
    DEPENDS cfs_core cfs_store PkgConfig::SQLITE)
