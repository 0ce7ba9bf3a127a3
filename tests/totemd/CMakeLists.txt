# Targets of this room.
quorate_test(daemon_threads_test
    number_store_test.cc slow_work_test.cc driver_test.cc
    DEPENDS totem_daemon_lib Boost::headers totem_ipc totem_net)
quorate_test(ipc_shared_buffers_test shared_buffers_test.cc DEPENDS totem_daemon_lib totem_ipc)
quorate_test(daemon_parts_test
    released_files_test.cc text_test.cc ring_number_memo_test.cc flight_recorder_test.cc link_config_test.cc
    link_watch_test.cc duplicate_id_watch_test.cc anticipation_test.cc preflight_test.cc fetched_config_test.cc
    client_statistics_test.cc path_statistics_test.cc resource_monitor_test.cc pause_report_test.cc
    DEPENDS totem_daemon_lib totem_seal totem_net Boost::headers)
