# Sealing apart from sockets, for the simulator; UDP links with batching above it.
quorate_shell(totem_seal
    packet_seal.cc seal_key.cc
    DEPENDS totem_core totem_file PkgConfig::SODIUM)
quorate_shell(totem_net
    interface_watch.cc link_sockets.cc networks.cc peer_table.cc ready_set.cc
    receive_batch.cc send_queue.cc udp_link.cc udp_socket.cc
    datagram_seal.cc
    link_stats.cc offload_guard.cc
    DEPENDS totem_seal totem_config totem_core totem_route Boost::headers Threads::Threads)
# Transport knet around its core. A target of its own, so that only totemd links these libraries.
quorate_shell(totem_knet_transport
    knet_compression.cc knet_crypto.cc knet_text.cc knet_transport.cc
    DEPENDS totem_knet totem_net PkgConfig::CRYPTO PkgConfig::COMPRESSION BZip2::BZip2)
