quorate_test(totem_doors_test
    cfg_door_test.cc cfg_networks_test.cc cmap_door_test.cc cpg_door_test.cc rejoin_pause_test.cc
    DEPENDS totem_doors)
quorate_test(totem_doors_steady_state_test steady_state_test.cc DEPENDS totem_doors)
