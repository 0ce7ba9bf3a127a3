# cfsd: the replica, its store, the mount and the ring daemon's doors wired together. The library is
# for its tests.
quorate_shell(cfs_daemon_lib
    asides.cc config_copy.cc daemon.cc first_config.cc group_thread.cc host_config.cc instants.cc mode.cc options.cc published.cc
    status_log.cc status_text.cc store_thread.cc
    config_reissue.cc control_peers.cc control_socket.cc control_thread.cc disk_name.cc file_pages.cc saved_changes.cc
    api_backend.cc api_thread.cc rrd_writer.cc shared_status.cc status_group.cc
    mount_guard.cc snapshot_pages.cc takeover.cc takeover_files.cc
    history_requests.cc history_thread.cc pmxcfs_watch.cc
    live_export.cc local_config.cc start_check.cc
    store_alerts.cc node_directories.cc
    DEPENDS cfs_backup totem_net cfs_api cfs_config cfs_control cfs_core cfs_fuse cfs_history cfs_pmxcfs_guard cfs_store totem_client totem_config health_core totem_host totem_ipc totem_process Threads::Threads)
target_link_libraries(cfs_daemon_lib PRIVATE CLI11::CLI11 fmt::fmt ${CMAKE_DL_LIBS})
target_compile_definitions(cfs_daemon_lib PRIVATE QUORATE_RELEASE="${PROJECT_VERSION}")

add_executable(cfsd main.cc)
target_link_libraries(cfsd PRIVATE cfs_daemon_lib quorate_options)
target_compile_definitions(cfsd PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
