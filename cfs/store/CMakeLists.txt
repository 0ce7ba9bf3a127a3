# The store on sqlite.
quorate_shell(cfs_store
    backups.cc sqlite.cc sqlite_store.cc sqlite_rows.cc sqlite_asides.cc
    sqlite_open.cc
    DEPENDS cfs_core PkgConfig::SQLITE)
