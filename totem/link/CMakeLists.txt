# The link layer between the ring and 1 to 8 networks: path health, failure detection, routing, relaying.
quorate_core(totem_link
    fragments.cc frames.cc layer.cc path.cc path_monitor.cc peer.cc prober.cc router.cc size_search.cc
    token_flow.cc contact_table.cc failure_detector.cc quarantine.cc steadiness.cc leases.cc relay.cc
    progress.cc rider_codec.cc riders.cc rollback_watch.cc token_carrier.cc
    DEPENDS totem_core)
quorate_compile_alone(contact_table.cc rider_codec.cc)
