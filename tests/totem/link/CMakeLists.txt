quorate_test(totem_link_test frames_test.cc health_test.cc routing_test.cc contact_test.cc riders_test.cc
    knet_rounds_test.cc knet_peers_test.cc flapping_test.cc quarantine_test.cc announcement_test.cc
    budget_test.cc rollback_test.cc steadiness_test.cc
    DEPENDS totem_link)
quorate_core_tests(totem_link_test)
