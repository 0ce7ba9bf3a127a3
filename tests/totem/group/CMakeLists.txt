# Targets of this room.
quorate_test(totem_group_messages_test messages_test.cc DEPENDS totem_group)
quorate_test(totem_group_packer_test packed_headers_test.cc packer_test.cc reassembly_test.cc DEPENDS totem_group)
quorate_test(totem_group_sync_test sync_clients_test.cc sync_test.cc DEPENDS totem_group)
quorate_test(totem_group_allocation_test allocation_test.cc DEPENDS totem_group)
quorate_test(totem_group_services_test
    stack_test.cc cmap_service_test.cc cmap_store_test.cc cpg_model_test.cc cpg_service_test.cc key_rotation_test.cc
    token_wait_test.cc
    DEPENDS totem_group)
quorate_core_tests(totem_group_services_test)
