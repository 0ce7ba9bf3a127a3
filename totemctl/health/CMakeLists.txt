# The list of problems for pvecm and totemctl: asks the daemons, and prints each view of it.
find_package(nlohmann_json REQUIRED)
quorate_shell(totemctl_health
    explanation.cc facts_reader.cc files_status.cc files_text.cc load.cc metrics.cc sentences.cc snapshot.cc
    status_blocks.cc verdicts.cc mount_probe.cc own_addresses.cc start_probe.cc
    unfinished_join.cc unfinished_move.cc host_file.cc device_probe.cc login_targets.cc stored_names.cc config_probe.cc cycle_probe.cc
    DEPENDS cfs_control reconfig_change totem_config health_core totem_host totem_process totemctl_engine Threads::Threads
    PkgConfig::SYSTEMD)
# It waits for daemons, not for the processor.
target_compile_options(totemctl_health PRIVATE -Og)
target_link_libraries(totemctl_health PRIVATE nlohmann_json::nlohmann_json)
target_compile_definitions(totemctl_health PRIVATE QUORATE_RELEASE="${PROJECT_VERSION}")
