# Targets of this room.
quorate_test(totem_codec_test codec_test.cc DEPENDS totem_core)
quorate_test(totem_core_test
    frame_pool_test.cc receive_window_test.cc votes_test.cc ring_forming_test.cc membership_test.cc rules_test.cc
    ring_faults_test.cc retransmission_test.cc token_copies_test.cc disk_faults_test.cc stray_joins_test.cc
    recovery_test.cc invariants_test.cc protocol_script_test.cc paper_test.cc small_mtu_test.cc plumbing_test.cc
    DEPENDS totem_core)
quorate_test(totem_evs_chaos_test evs_chaos_test.cc DEPENDS totem_core)
quorate_test(totem_steady_state_test steady_state_test.cc DEPENDS totem_core)
quorate_core_tests(totem_codec_test totem_core_test)
