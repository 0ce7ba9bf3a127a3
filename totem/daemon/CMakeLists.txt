# totemd: all rooms of totem and votequorum wired together. The library is for its tests.
quorate_shell(totem_daemon_lib
    client_statistics.cc configuration.cc daemon.cc daemon_files.cc driver.cc duplicate_id_watch.cc
    flight_recorder.cc forming_report.cc
    key_ring.cc link_config.cc link_watch.cc notice_text.cc number_store.cc options.cc pause_report.cc preflight.cc
    reloader.cc resource_monitor.cc ring_number_memo.cc ring_watch.cc services.cc slow_work.cc statistics.cc
    DEPENDS totem_config totem_core totem_doors totem_group totem_host totem_ipc totem_net totem_process totem_seal
        votequorum_core votequorum_doors Boost::headers)
target_link_libraries(totem_daemon_lib PRIVATE CLI11::CLI11 spdlog::spdlog fmt::fmt)

add_executable(totemd main.cc)
target_link_libraries(totemd PRIVATE totem_daemon_lib quorate_options fmt::fmt)
