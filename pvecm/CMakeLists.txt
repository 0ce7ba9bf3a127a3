# pvecm: commands that take everything from outside through a Context, and the program that gives
# them the real things.
quorate_shell(pvecm_commands
    commands/all.cc commands/create.cc commands/expected.cc commands/help.cc commands/keygen.cc
    commands/look.cc commands/nodes.cc commands/status.cc
    config_text.cc host_config.cc key_file.cc local_lock.cc lowered_votes.cc network_options.cc new_cluster.cc
    parameters.cc program.cc usage.cc help_index.cc screen.cc
    cfsd.cc dialog/caller.cc dialog/input_lines.cc
    commands/remote.cc remote/remote_host.cc system/run_program.cc
    cluster_lock.cc config_change.cc interrupt_cleanup.cc
    proxmox/proxmox.cc remote/login.cc remote/node_login.cc
    commands/conflict.cc conflict/comparison.cc conflict/file_writer.cc conflict/restore.cc
    commands/preflight.cc preflight/agent.cc preflight/networks.cc preflight/prober.cc preflight/session.cc preflight/verdict.cc
    commands/add.cc commands/delnode.cc commands/leave.cc commands/updatecerts.cc
    membership/join.cc membership/join_checks.cc membership/local_state.cc membership/node_directory.cc
    membership/guest_transfer.cc membership/join_journal.cc membership/own_files.cc
    membership/node_entry.cc membership/node_list.cc membership/sponsor.cc membership/udp_probe.cc membership/witness.cc
    commands/apiver.cc commands/complete.cc commands/mtunnel.cc commands/wait_quorum.cc commands/notify.cc
    change/observe.cc change/obstacle_text.cc change/staged_change.cc
    change/links.cc change/report.cc change/review.cc change/running_config.cc commands/config.cc commands/link.cc
    change/node_sessions.cc change/qdevice_tools.cc commands/qdevice.cc commands/rotate_key.cc
    change/device_repair.cc change/device_section.cc change/device_store.cc commands/qdevice_setup.cc
    change/qnetd_archive.cc change/qnetd_line.cc change/qnetd_probe.cc
    backup/restore_plan.cc backup/snapshot.cc backup/undo_copy.cc membership/kept_guests.cc commands/backup.cc tree_path.cc
    commands/sleep.cc sleep/preview.cc sleep/proxmox_notes.cc sleep/sleep_change.cc
    commands/report.cc report/archive.cc report/node_report.cc report/redaction.cc
    commands/history.cc history/file_history.cc history/undo.cc
    history/diff_since.cc history/history_run.cc history/log.cc history/period.cc
    history/directory_revert.cc history/file_lock.cc history/removal_run.cc backup/file_listing.cc
    history/missed_changes.cc history/unified_diff.cc backup/closed_files.cc backup/running_ha.cc
    commands/explain.cc diagnosis/sources.cc diagnosis/views.cc diagnosis/watch.cc
    offline/journal.cc offline/node_check.cc offline/node_steps.cc offline/offline_change.cc
    commands/rename.cc rename/host_refusals.cc rename/mentions.cc rename/node_files.cc rename/refusals.cc
    rename/request.cc rename/step_refusals.cc rename/steps.cc
    DEPENDS cfs_backup cfs_control reconfig_change reconfig_edit totem_config totem_core health_core totem_host totem_net totem_process totem_seal totemctl_engine totemctl_health totemctl_notify)
# It waits for ssh and the cluster, not for the processor, and compiles in half the time so.
target_compile_options(pvecm_commands PRIVATE -Og)
# As one unit, it would need more than the 1.6 GB that the build allows for a compiler.
set_target_properties(pvecm_commands PROPERTIES UNITY_BUILD_BATCH_SIZE 70)
find_package(nlohmann_json REQUIRED)
pkg_check_modules(TLS REQUIRED IMPORTED_TARGET openssl>=3)
target_link_libraries(pvecm_commands PRIVATE nlohmann_json::nlohmann_json PkgConfig::TLS)
target_compile_definitions(pvecm_commands PRIVATE QUORATE_RELEASE="${PROJECT_VERSION}")

# What one pvecm reads from another. It stands apart so that the fuzzer need not build all commands.
quorate_shell(pvecm_channel remote/channel.cc remote/message.cc DEPENDS totem_seal)
target_link_libraries(pvecm_commands PUBLIC pvecm_channel)

# What a joining node takes along, and the texts that a rename edits. It stands apart for the same reason.
quorate_shell(pvecm_guests
    guests/consequences.cc guests/definitions.cc guests/firewall.cc guests/guest.cc guests/named_files.cc
    guests/plan.cc guests/storage_place.cc guests/storage_types.cc guests/storages.cc guests/text.cc guests/used_ids.cc
    rename/host_files.cc rename/places.cc DEPENDS cfs_core)
target_compile_options(pvecm_guests PRIVATE -Og)
target_link_libraries(pvecm_guests PRIVATE nlohmann_json::nlohmann_json)
target_link_libraries(pvecm_commands PUBLIC pvecm_guests)

add_executable(pvecm main.cc client_doors.cc system_host.cc system/system_daemons.cc)
pkg_check_modules(CPG_DOOR REQUIRED IMPORTED_TARGET libcpg)
target_link_libraries(pvecm PRIVATE pvecm_commands totem_host quorate_options PkgConfig::CPG_DOOR)
target_compile_options(pvecm PRIVATE -Og)
