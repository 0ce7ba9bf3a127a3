quorate_test(reconfig_rejoin_test confirmation_test.cc messages_test.cc reconciler_test.cc forced_test.cc keeper_test.cc votes_test.cc
    reload_order_test.cc dropped_device_test.cc contest_test.cc last_resort_test.cc replaced_test.cc
    DEPENDS reconfig_rejoin)
