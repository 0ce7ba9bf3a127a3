# The simulated world. Cores only, and the seal, which needs libsodium but no socket; toml++ (headers)
# for scenario files.

quorate_shell(quorate_sim
    campaign.cc checker.cc client_process.cc cfs_program.cc coverage.cc draw_schedule.cc file_callers.cc file_faults.cc file_ledger.cc group_program.cc ledger.cc options.cc packet_network.cc recorder.cc recorder_files.cc ring_machine.cc
    scenario.cc schedule.cc sealed_port.cc shrink.cc sim_node.cc sim_node_clients.cc sim_node_effects.cc sim_node_files.cc
    sim_node_frames.cc frame_rules.cc stack_machine.cc store_disk.cc wire.cc world.cc world_files.cc world_phases.cc
    network_faults.cc network_state.cc node_networks.cc checkers/failover.cc checkers/path_health.cc
    checkers/configurations.cc checkers/file_authority.cc checkers/file_content.cc checkers/file_history.cc checkers/file_liveness.cc checkers/file_model.cc checkers/groups.cc checkers/message_order.cc checkers/quorum.cc checkers/rotation.cc
    checkers/safe_delivery.cc checkers/virtual_synchrony.cc
    administrator.cc arbiter.cc quorum_coverage.cc quorum_device.cc quorum_faults.cc quorum_rules.cc record_traps.cc
    checkers/expected_votes.cc checkers/two_sides.cc
    override_faults.cc checkers/file_sides.cc
    DEPENDS cfs_core totem_core totem_link totem_group totem_doors totem_client votequorum_core votequorum_doors totem_seal)
target_compile_definitions(quorate_sim PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

add_executable(totem-sim main.cc)
target_link_libraries(totem-sim PRIVATE quorate_sim quorate_options)
target_compile_definitions(totem-sim PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
