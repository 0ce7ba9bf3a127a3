# What proves the replicated tree and its store.
quorate_test(cfs_values_test
    name_test.cc digest_test.cc content_test.cc operation_codec_test.cc
    DEPENDS cfs_core)
quorate_test(cfs_tree_test
    tree_rules_test.cc guest_test.cc lock_test.cc tree_view_test.cc state_test.cc history_test.cc
    move_test.cc put_test.cc deferred_files_test.cc
    DEPENDS cfs_core cfs_deferred)
# A random walk against a naive model. The seed is fixed here so that a failure comes back.
quorate_test(cfs_model_test tree_model_test.cc DEPENDS cfs_core rapidcheck)
set_tests_properties(cfs_model_test PROPERTIES ENVIRONMENT "RC_PARAMS=seed=20261122 max_success=300")
# Stores: one suite for all of them.
quorate_test(cfs_store_test
    store/memory_store_test.cc store/store_contract.cc store/sqlite_store_test.cc store/recording_vfs.cc
    store/repairing_store_test.cc store/backlog_test.cc
    DEPENDS cfs_store)
quorate_test(cfs_quota_test store/sqlite_quota_test.cc DEPENDS cfs_store)
# One replica catches up with another.
quorate_test(cfs_transfer_test
    transfer_codec_test.cc transfer_test.cc transfer_safety_test.cc transfer_pacing_test.cc
    DEPENDS cfs_core)
# Replicas on a ring in memory.
add_library(cfs_test_cluster STATIC cluster.cc cluster_checks.cc)
target_link_libraries(cfs_test_cluster PUBLIC cfs_core sim_oracle PRIVATE GTest::gtest quorate_test_options)
target_precompile_headers(cfs_test_cluster REUSE_FROM quorate_test_pch)
quorate_test(cfs_replica_test
    replica_test.cc replica_catch_up_test.cc replica_disk_test.cc replica_refusal_test.cc replica_votes_test.cc
    other_cluster_test.cc earlier_votes_test.cc messages_test.cc replica_gathering_test.cc diverged_test.cc
    lost_changes_test.cc two_node_test.cc imported_test.cc replica_slow_donor_test.cc lost_database_test.cc
    replica_resend_test.cc write_hold_test.cc sides_test.cc follow_quorum_test.cc vouching_test.cc
    replica_put_test.cc message_text.cc transcript.cc transcript_test.cc verdicts_test.cc election_invariants_test.cc
    safe_writes_test.cc stalled_disks_test.cc other_releases_test.cc
    DEPENDS cfs_test_cluster)
quorate_test(cfs_replica_random_test SEARCH
    replica_random_test.cc replica_schedule.cc
    DEPENDS cfs_test_cluster)
# First, since with sanitizers it takes longest.
set_tests_properties(cfs_replica_random_test PROPERTIES COST 1)
quorate_test(cfs_outages_test SEARCH outages_test.cc outage_stories_test.cc by_hand_test.cc DEPENDS cfs_test_cluster cfs_config)
# The same with planted bugs, so the replica is compiled once more. Only its .cc files come from the planted copy:
# the headers must be those of the libraries that it is linked with, so a bug in a header has no effect here.
get_target_property(replica_sources cfs_core QUORATE_REPLICA_SOURCES)
list(TRANSFORM replica_sources PREPEND ${CMAKE_BINARY_DIR}/planted/cfs/core/)
add_custom_target(planted_copy
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/mutants/plant ${CMAKE_BINARY_DIR}/planted
    BYPRODUCTS ${replica_sources} VERBATIM)
add_library(cfs_replica_with_mutants OBJECT EXCLUDE_FROM_ALL ${replica_sources})
add_dependencies(cfs_replica_with_mutants planted_copy)
target_link_libraries(cfs_replica_with_mutants PRIVATE quorate_test_options)
target_compile_options(cfs_replica_with_mutants PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
quorate_test(cfs_replica_mutants_test ON_REQUEST
    replica_mutants_test.cc other_cluster_test.cc replica_schedule.cc cluster.cc cluster_checks.cc
    diverged_test.cc lost_changes_test.cc
    # stdc++ first, or lld takes a std::string function for GoogleTest from the replica in cfs_core.
    DEPENDS cfs_replica_with_mutants stdc++ cfs_core sim_oracle)
target_compile_definitions(cfs_replica_mutants_test PRIVATE QUORATE_MUTANTS)
quorate_test(cfs_replica_fuzz_test
    replica_fuzz_test.cc
    DEPENDS cfs_test_cluster)
quorate_test(cfs_member_test
    member_test.cc pmxcfs_test.cc
    DEPENDS cfs_pmxcfs_guard cfs_test_cluster totem_doors votequorum_doors)
# The kernel's interface: its parts alone, and on real mounts (which needs root).
quorate_test(cfs_fuse_test
    fuse/attributes_test.cc fuse/view_text_test.cc
    fuse/known_inodes_test.cc fuse/killed_test.cc fuse/change_times_test.cc fuse/move_guard_test.cc
    DEPENDS cfs_fuse)
add_library(cfs_fake_files STATIC fuse/fake_files.cc)
target_link_libraries(cfs_fake_files PUBLIC cfs_fuse PRIVATE quorate_options)
add_executable(cfs_fake_mount fuse/fake_mount.cc)
target_link_libraries(cfs_fake_mount PRIVATE cfs_fake_files quorate_options)
quorate_test(cfs_fuse_mount_test
    fuse/mounted.cc fuse/mount_names_test.cc fuse/mount_content_test.cc fuse/mount_cluster_test.cc
    fuse/mount_killed_test.cc fuse/mount_point_test.cc fuse/mount_deferred_test.cc
    fuse/mount_races_test.cc fuse/mount_closed_test.cc fuse/mount_saves_test.cc
    DEPENDS cfs_fake_files NEEDS lab)
add_dependencies(cfs_fuse_mount_test cfs_fake_mount)
set_tests_properties(cfs_fuse_mount_test PROPERTIES LABELS lab TIMEOUT 1800)
# The pve2 service, and what it replicates in memory; the control protocol.
quorate_test(cfs_api_test
    reply_parts_test.cc request_handler_test.cc status_member_test.cc status_test.cc control/protocol_test.cc
    DEPENDS cfs_api cfs_control totem_doors votequorum_doors)
quorate_test(cfs_install_timer_test install_timer_test.cc config_file_test.cc cluster_id_test.cc DEPENDS cfs_config)
quorate_core_tests(cfs_tree_test cfs_replica_test)
