# What proves votequorum: its arithmetic, its services among many nodes, its doors.
quorate_test(votequorum_service_test
    arithmetic_test.cc service_test.cc device_test.cc downscale_test.cc expected_votes_test.cc
    last_man_standing_test.cc partition_test.cc tie_breaker_test.cc tracked_votes_test.cc unlisted_test.cc
    ring_change_test.cc lowering_test.cc doors_test.cc removed_device_test.cc
    DEPENDS votequorum_doors)
quorate_test(votequorum_lease_test lease_test.cc DEPENDS votequorum_core)
quorate_test(votequorum_option_table_test ON_REQUEST explorer.cc option_table_test.cc DEPENDS totem_daemon_lib)
quorate_core_tests(votequorum_service_test)
