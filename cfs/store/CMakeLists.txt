# The store on sqlite.
quorate_shell(cfs_store
    backups.cc sqlite.cc sqlite_store.cc sqlite_rows.cc sqlite_asides.cc sqlite_quota.cc
    sqlite_open.cc journal.cc log_check.cc mark_file.cc replacement.cc repairing_store.cc backlog_file.cc
    DEPENDS totem_file cfs_backlog cfs_core PkgConfig::SQLITE Threads::Threads)
