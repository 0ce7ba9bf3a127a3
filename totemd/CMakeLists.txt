# totemd: all rooms of totem and votequorum wired together. The library is for its tests.
quorate_shell(totem_daemon_lib
    report/client_statistics.cc configuration.cc daemon.cc daemon_files.cc driver.cc duplicate_id_watch.cc
    report/failover_forecast.cc report/flight_recorder.cc report/forming_report.cc
    state/key_ring.cc link_config.cc report/link_watch.cc report/notice_text.cc state/number_store.cc options.cc report/pause_report.cc
    report/network_status.cc report/path_statistics.cc report/path_text.cc preflight.cc
    reloader.cc report/resource_monitor.cc state/ring_number_memo.cc report/ring_watch.cc services.cc slow_work.cc report/statistics.cc
    ipc_services.cc shared_buffers.cc state/disk_thread.cc state/config_sync.cc state/host_facts.cc
    fetched_config.cc rejoin_agent.cc report/rejoin_text.cc
    map_settings.cc knet_setup.cc report/knet_statistics.cc
    diagnosis_agent.cc state/records_store.cc report/timers_text.cc report/knet_paths.cc start_check.cc main.cc
    DEPENDS totem_config totem_core health_core totem_doors totem_group totem_host totem_ipc totem_knet_transport totem_net totem_process reconfig_rejoin totem_seal
        votequorum_core votequorum_doors Boost::headers)
target_link_libraries(totem_daemon_lib PRIVATE CLI11::CLI11)

add_executable(totemd entry.cc)
target_link_libraries(totemd PRIVATE totem_daemon_lib quorate_options)
target_compile_definitions(totem_daemon_lib PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
quorate_cold(totem_daemon_lib
    "configuration|fetched_config|map_settings|options|preflight|start_check|report/[a-z]*_(text|report)|state/host_facts")
