# The simulator, in the four layers of README.md. It links only cores and the seal, which needs libsodium but no
# socket, and reads scenario files with toml++.

# A violation names its property in the words of docs/reference/properties.md: the first three columns, without markup.
set(properties_page ../docs/reference/properties.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${properties_page})
file(READ ${properties_page} page)
string(REPLACE ";" "," page "${page}")
string(REPLACE "`" "" page "${page}")
string(REGEX REPLACE "\\[([^]]*)\\]\\([^)]*\\)" "\\1" page "${page}")
string(REGEX MATCHALL "\n\\| [A-Z][0-9][^|]*\\|[^|]*\\|[^|]*\\|" rows "${page}")
list(JOIN rows "" property_rows)
configure_file(checkers/property_rows.cc.in property_rows.cc @ONLY)
# A run lists the promises of that page's first table: each sentence, with its properties.
string(REGEX MATCHALL "\n\\| [^|\n]*\\. \\| [A-Z][0-9][^|]*\\|" rows "${page}")
list(JOIN rows "" promise_rows)
configure_file(scenario/promise_rows.cc.in promise_rows.cc @ONLY)
set(promise_rows_source ${CMAKE_CURRENT_BINARY_DIR}/promise_rows.cc)
set(property_rows_source ${CMAKE_CURRENT_BINARY_DIR}/property_rows.cc)
set_source_files_properties(${property_rows_source} ${promise_rows_source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# sim_hide(TARGET FOLDERS...): in TARGET, including a header of these folders is an error.
function(sim_hide target)
    set(hidden ${CMAKE_CURRENT_BINARY_DIR}/hidden_from_${target})
    file(REMOVE_RECURSE ${hidden})
    foreach(folder ${ARGN})
        file(GLOB headers RELATIVE ${CMAKE_SOURCE_DIR} ${folder}/*.h)
        foreach(header ${headers})
            file(WRITE ${hidden}/${header} "#error ${target} may not include ${header}: see sim/README.md\n")
        endforeach()
    endforeach()
    target_include_directories(${target} BEFORE PRIVATE ${hidden})
endfunction()
set(machine_folders network workload node cluster)
set(runner_folders world scenario experiment report ask)

quorate_shell(sim_model
    model/draw_schedule.cc model/fault_fields.cc model/file_faults.cc model/graph.cc model/network_faults.cc model/network_state.cc
    model/options.cc model/override_faults.cc model/partitions.cc model/quarantine_faults.cc model/quorum_faults.cc model/quorum_rules.cc
    model/schedule.cc model/config_faults.cc model/promise.cc model/single_faults.cc model/sleep_faults.cc model/slow_line.cc model/knet_options.cc
    trace/checker.cc trace/coverage.cc trace/file_ledger.cc trace/lost_backlogs.cc trace/frame_rules.cc trace/ledger.cc trace/recorder.cc
    trace/recorder_files.cc trace/trace_line.cc model/timers.cc model/migration.cc model/aimed_faults.cc model/untidy_faults.cc
    DEPENDS cfs_backlog cfs_core cfs_status totem_config totem_core totem_knet totem_link totem_group totem_client votequorum_core)
sim_hide(sim_model ${machine_folders} checkers ${runner_folders})

quorate_shell(sim_oracle oracle/files.cc)

quorate_shell(sim_machines
    network/knet_ports.cc network/link_model.cc network/packet_network.cc network/wire.cc
    workload/any_change.cc workload/file_callers.cc workload/group_program.cc workload/status_program.cc workload/steady_writer.cc
    node/cfs_program.cc node/client_process.cc node/frame_trace.cc node/node_networks.cc node/ring_id_file.cc
    node/ring_machine.cc node/sealed_port.cc node/service_trace.cc node/sim_node.cc node/sim_node_clients.cc
    node/sim_node_effects.cc node/sim_node_files.cc node/sim_node_frames.cc node/stack_machine.cc node/store_disk.cc
    node/store_host.cc node/disk_log.cc
    cluster/administrator.cc cluster/arbiter.cc cluster/fault_injector.cc cluster/quorum_device.cc
    cluster/link_move.cc cluster/record_traps.cc cluster/config_editor.cc cluster/config_repair.cc cluster/sleepers.cc cluster/images.cc cluster/plan_check.cc
    cluster/true_versions.cc
    cluster/device_steps.cc cluster/layout.cc
    node/config_host.cc node/config_text.cc node/tree_config.cc workload/pmxcfs_program.cc workload/ha_service.cc
    DEPENDS sim_model cfs_config reconfig_change reconfig_rejoin totem_config totem_doors votequorum_doors totem_seal)
sim_hide(sim_machines checkers ${runner_folders})

quorate_shell(sim_checkers
    checkers/backlog_timing.cc checkers/premises.cc checkers/quarantine.cc
    checkers/recovery.cc checkers/sound_majorities.cc
    checkers/components.cc checkers/configurations.cc checkers/expected_votes.cc checkers/failover.cc
    checkers/file_content.cc checkers/file_history.cc checkers/file_liveness.cc
    checkers/safe_writes.cc
    checkers/file_model.cc checkers/file_sides.cc checkers/groups.cc checkers/message_order.cc
    checkers/file_replies.cc checkers/path_use.cc checkers/service.cc checkers/unsaved_changes.cc
    checkers/path_health.cc checkers/property_names.cc checkers/quorum.cc checkers/quorum_coverage.cc
    checkers/safe_delivery.cc checkers/status_values.cc checkers/two_sides.cc
    checkers/virtual_synchrony.cc checkers/config_convergence.cc
    checkers/lease.cc checkers/config_reloads.cc checkers/config_installs.cc checkers/booting_keepers.cc
    checkers/known_votes.cc checkers/dropped_device.cc checkers/kept_change.cc
    ${property_rows_source}
    DEPENDS sim_model sim_oracle)
sim_hide(sim_checkers ${machine_folders} ${runner_folders})

# The runners, with report/ and ask/.
quorate_shell(quorate_sim
    world/health_check.cc world/world.cc world/world_files.cc world/world_phases.cc
    scenario/campaign.cc scenario/seed_file_faults.cc scenario/scenario.cc scenario/shrink.cc scenario/toml_table.cc scenario/units.cc
    scenario/workers.cc scenario/profile_list.cc scenario/promises.cc scenario/run_summary.cc ${promise_rows_source}
    experiment/cluster.cc experiment/cluster_tables.cc experiment/descriptions.cc experiment/expectations.cc
    experiment/scenario_file.cc experiment/limits.cc experiment/narration.cc experiment/omissions.cc experiment/run.cc experiment/setup.cc
    experiment/state_log.cc experiment/steady_load.cc experiment/timeline.cc experiment/timeline_tables.cc
    scenario/play_seeds.cc scenario/seed_result.cc scenario/worker_processes.cc scenario/command_counts.cc scenario/shares.cc world/strikes.cc world/settling.cc world/true_problems.cc
    experiment/experiment.cc experiment/gaps.cc experiment/reason.cc experiment/story.cc experiment/story_text.cc
    DEPENDS sim_machines sim_checkers health_core Threads::Threads)
target_compile_definitions(quorate_sim PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

quorate_cold(quorate_sim "scenario/|experiment/")
add_subdirectory(report)
add_subdirectory(ask)

add_executable(totem-sim main.cc arguments.cc)
target_link_libraries(totem-sim PRIVATE sim_ask quorate_sim quorate_options)
target_compile_definitions(totem-sim PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
# No simulated event runs this code.
target_compile_options(totem-sim PRIVATE -Og)
