# Sealing apart from sockets, for the simulator; UDP links with batching above it.
quorate_shell(totem_seal
    file_descriptor.cc packet_seal.cc seal_key.cc
    DEPENDS totem_core PkgConfig::SODIUM)
quorate_shell(totem_net
    address.cc interface_watch.cc link_sockets.cc networks.cc peer_table.cc ready_set.cc
    receive_batch.cc send_queue.cc udp_link.cc udp_socket.cc
    datagram_seal.cc
    link_stats.cc
    DEPENDS totem_seal totem_core Boost::headers Threads::Threads)
# Transport knet. A target of its own, so that only totemd links libknet.
quorate_shell(totem_knet
    knet_crypto.cc knet_handle.cc knet_links.cc knet_transport.cc knet_sampler.cc
    DEPENDS totem_net PkgConfig::KNET)
