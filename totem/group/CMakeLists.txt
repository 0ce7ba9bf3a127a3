# What stands on the ring: packing, synchronisation of services, and the services cpg, cmap and cfg.
quorate_core(totem_group
    cfg_service.cc cmap_service.cc cmap_store.cc cpg_service.cc cpg_table.cc
    capabilities.cc group_layer.cc messages.cc multiplexer.cc packer.cc reassembly.cc send_lane.cc
    key_rotation.cc packed_headers.cc stack.cc stack_outbox.cc sync.cc token_wait.cc
    DEPENDS totem_core totem_link)
quorate_compile_alone(cfg_service.cc cmap_service.cc)
