# The history of files: what counts as a change, what is kept, and the database.
quorate_shell(cfs_history
    attribution.cc author.cc database.cc retention.cc search.cc tracker.cc
    DEPENDS cfs_core cfs_store PkgConfig::SQLITE)
