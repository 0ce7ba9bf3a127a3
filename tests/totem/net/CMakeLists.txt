# Targets of this room.
quorate_test(udp_link_test
    udp_link_test.cc interface_watch_test.cc ready_set_test.cc
    DEPENDS totem_net)
quorate_test(sealed_link_test sealed_link_test.cc several_links_test.cc datagram_seal_test.cc DEPENDS totem_net)
quorate_test(udp_namespace_test udp_namespace_test.cc DEPENDS totem_net)
quorate_test(packet_seal_test packet_seal_test.cc replay_window_test.cc seal_key_test.cc
    seal_links_test.cc seal_rollback_test.cc seal_subkey_test.cc DEPENDS totem_seal)
quorate_test(net_allocation_test net_allocation_test.cc DEPENDS totem_net)
quorate_test(send_queue_test send_queue_test.cc offload_test.cc offload_guard_test.cc DEPENDS totem_net)
quorate_test(old_openssl_test old_openssl_test.cc DEPENDS totem_knet_transport ${CMAKE_DL_LIBS})
