# cfsd: the replica, its store, the mount and the ring daemon's doors wired together. The library is
# for its tests.
quorate_shell(cfs_daemon_lib
    asides.cc catch_up_wait.cc cluster_id_generator.cc config_copy.cc daemon.cc first_config.cc group_thread.cc host_config.cc instants.cc mode.cc options.cc published.cc
    status_log.cc status_text.cc store_thread.cc mount_guard.cc opened_store.cc precedence.cc ring_start.cc web_access.cc
    api/api_backend.cc api/api_thread.cc api/rrd_writer.cc api/shared_status.cc api/status_group.cc
    control/control_peers.cc control/control_socket.cc control/control_thread.cc control/file_pages.cc
    control/saved_changes.cc control/snapshot_pages.cc control/start_check.cc
    history/history_requests.cc history/history_thread.cc
    history/author_relay.cc history/authors.cc history/caller.cc history/process_names.cc history/proxmox_users.cc
    config/config_reissue.cc config/local_config.cc
    pmxcfs/takeover.cc pmxcfs/takeover_files.cc pmxcfs/pmxcfs_watch.cc pmxcfs/live_export.cc
    alerts/store_alerts.cc alerts/node_directories.cc alerts/disk_name.cc alerts/disk_alerts.cc
    DEPENDS cfs_backup totem_net cfs_api cfs_config cfs_control cfs_core cfs_fuse cfs_history cfs_pmxcfs_guard cfs_store totem_client totem_config health_core totem_host totem_ipc totem_process Threads::Threads)
target_link_libraries(cfs_daemon_lib PRIVATE CLI11::CLI11 ${CMAKE_DL_LIBS})
target_compile_definitions(cfs_daemon_lib PRIVATE QUORATE_RELEASE="${PROJECT_VERSION}")
quorate_cold(cfs_daemon_lib
    "asides|catch_up_wait|cluster_id|daemon|first_config|mode|mount_guard|opened_store|options|ring_start|status_|web_access|config/|control/|pmxcfs/takeover|history/history_requests|alerts/store")

add_executable(cfsd main.cc)
target_link_libraries(cfsd PRIVATE cfs_daemon_lib quorate_options)
target_compile_definitions(cfsd PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
target_compile_options(cfsd PRIVATE -O1)
