# The simulated world. Cores only, and the seal, which needs libsodium but no socket; toml++ (headers)
# for scenario files.

# A violation names its property in the words of docs/internals/properties.md: the first three columns, without markup.
set(properties_page ../docs/internals/properties.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${properties_page})
file(READ ${properties_page} page)
string(REPLACE ";" "," page "${page}")
string(REPLACE "`" "" page "${page}")
string(REGEX REPLACE "\\[([^]]*)\\]\\([^)]*\\)" "\\1" page "${page}")
string(REGEX MATCHALL "\n\\| [A-Z][0-9][^|]*\\|[^|]*\\|[^|]*\\|" rows "${page}")
list(JOIN rows "" property_rows)
configure_file(checkers/property_rows.cc.in property_rows.cc @ONLY)
set(property_rows_source ${CMAKE_CURRENT_BINARY_DIR}/property_rows.cc)
set_source_files_properties(${property_rows_source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

quorate_shell(quorate_sim
    world/administrator.cc world/arbiter.cc world/network_state.cc world/options.cc world/packet_network.cc
    world/quorum_device.cc world/quorum_rules.cc world/record_traps.cc world/schedule.cc world/wire.cc
    world/world.cc world/world_files.cc world/world_phases.cc
    node/cfs_program.cc node/client_process.cc node/node_networks.cc node/ring_machine.cc node/sealed_port.cc
    node/sim_node.cc node/sim_node_clients.cc node/sim_node_effects.cc node/sim_node_files.cc
    node/sim_node_frames.cc node/stack_machine.cc node/store_disk.cc
    workload/file_callers.cc workload/group_program.cc
    trace/coverage.cc trace/file_ledger.cc trace/ledger.cc trace/recorder.cc trace/recorder_files.cc
    checkers/checker.cc checkers/configurations.cc checkers/expected_votes.cc checkers/failover.cc
    checkers/file_authority.cc checkers/file_content.cc checkers/file_history.cc checkers/file_liveness.cc
    checkers/file_model.cc checkers/file_sides.cc checkers/frame_rules.cc checkers/groups.cc
    checkers/message_order.cc checkers/path_health.cc checkers/quorum.cc checkers/quorum_coverage.cc
    checkers/rotation.cc checkers/safe_delivery.cc checkers/two_sides.cc checkers/virtual_synchrony.cc
    scenario/campaign.cc scenario/draw_schedule.cc scenario/file_faults.cc scenario/network_faults.cc
    scenario/override_faults.cc scenario/quorum_faults.cc scenario/scenario.cc scenario/shrink.cc
    world/fault_injector.cc node/frame_trace.cc node/ring_id_file.cc node/service_trace.cc
    trace/trace_line.cc checkers/property_names.cc ${property_rows_source} scenario/toml_table.cc
    world/link_model.cc workload/steady_load.cc workload/steady_writer.cc
    experiment/run.cc experiment/setup.cc experiment/state_log.cc experiment/timeline.cc
    experiment/cluster.cc experiment/descriptions.cc experiment/expectations.cc experiment/limits.cc experiment/narration.cc
    scenario/cluster_tables.cc scenario/experiment_file.cc scenario/timeline_tables.cc scenario/units.cc
    scenario/workers.cc
    workload/status_program.cc checkers/status_values.cc
    world/graph.cc scenario/partitions.cc checkers/components.cc
    DEPENDS Threads::Threads cfs_core cfs_status totem_config totem_core totem_link totem_group totem_doors totem_client votequorum_core votequorum_doors totem_seal)
target_compile_definitions(quorate_sim PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

add_subdirectory(report)
add_subdirectory(ask)

add_executable(totem-sim main.cc)
target_link_libraries(totem-sim PRIVATE sim_ask quorate_sim quorate_options)
target_compile_definitions(totem-sim PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
# g++ 12 sees overlaps in "text" + std::string that are not there (GCC bug 105329).
target_compile_options(totem-sim PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
