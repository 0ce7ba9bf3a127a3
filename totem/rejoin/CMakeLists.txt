# How a node that missed a change of corosync.conf finds out, and gets the newer file.
quorate_core(totem_rejoin
    download.cc messages.cc responder.cc setup.cc version_check.cc
    DEPENDS totem_config totem_core)
