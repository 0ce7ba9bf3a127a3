# Targets of this room.
quorate_test(ipc_doorbell_test doorbell_test.cc DEPENDS totem_ipc)
quorate_test(ipc_server_test
    backlog_test.cc queue_test.cc server_test.cc await_test.cc meanwhile_test.cc requests_test.cc
    DEPENDS totem_ipc)
quorate_test(ipc_clients_test
    line_limit_test.cc strangers_test.cc
    DEPENDS totem_ipc)
quorate_test(ipc_lost_memory_test lost_memory_test.cc DEPENDS totem_ipc)
quorate_test(ipc_service_table_test service_table_test.cc DEPENDS totem_ipc)
quorate_test(ipc_greedy_test greedy_test.cc DEPENDS totem_ipc)
quorate_test(ipc_client_transport_test client_transport_test.cc DEPENDS totem_ipc)
# These two expect the name of their own program.
quorate_test(ipc_counters_test counters_test.cc DEPENDS totem_ipc)
quorate_test(ipc_watching_test watching_test.cc DEPENDS totem_ipc)
