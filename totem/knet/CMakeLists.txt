# knet's wire protocol: headers, pings, fragments, duplicates and MTU probes.
quorate_core(totem_knet
    packet.cc inbound.cc link.cc peer.cc port.cc
    DEPENDS totem_core)
