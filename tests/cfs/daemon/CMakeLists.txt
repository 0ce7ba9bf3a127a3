# Targets of this room.
quorate_test(cfs_daemon_test
    asides_test.cc first_config_test.cc host_config_test.cc mode_test.cc options_test.cc published_test.cc
    status_log_test.cc status_text_test.cc store_thread_test.cc
    catch_up_wait_test.cc config_repair_test.cc released_database_test.cc
    takeover_test.cc
    authors_test.cc file_history_test.cc
    live_export_test.cc
    DEPENDS cfs_daemon_lib)
