# Vote arithmetic and the services quorum and votequorum, pure.
quorate_core(votequorum_core
    arithmetic.cc ballot.cc device.cc lease.cc lowering.cc messages.cc quorum_service.cc reload.cc service.cc
    service_device.cc service_report.cc service_shrinking.cc tie_breaker.cc vote_reset.cc
    DEPENDS totem_group)
