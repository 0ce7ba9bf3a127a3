# Whole trees outside cfsd's own database: pmxcfs's config.db, and backups.
quorate_shell(cfs_backup
    cfsd_reader.cc pmxcfs_reader.cc pmxcfs_writer.cc tree_stream.cc
    DEPENDS cfs_core cfs_store)
# Its time goes into sqlite.
target_compile_options(cfs_backup PRIVATE -O1)
