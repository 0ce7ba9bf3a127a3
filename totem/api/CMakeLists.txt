# The doors of cpg, cmap and cfg: bytes of clients to calls and back, pure.
quorate_core(totem_doors
    layout.cc cfg_door.cc cmap_door.cc cpg_door.cc cpg_events.cc vouched_clients.cc
    DEPENDS totem_group)
quorate_compile_alone(cfg_door.cc cmap_door.cc)
