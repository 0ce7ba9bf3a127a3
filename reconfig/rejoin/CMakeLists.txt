# How nodes compare their corosync.conf, and how one that missed a change gets the newer file.
quorate_core(reconfig_rejoin
    assessment.cc confirmation.cc download.cc fetcher.cc messages.cc peers.cc reconciler.cc responder.cc
    reload_order.cc ring_state.cc rules.cc setup.cc executor.cc origin.cc own_file.cc relation.cc
    dropped_device.cc contest.cc last_resort.cc
    DEPENDS totem_config totem_core totem_group votequorum_core)
