# libqb's server and client transport: they carry the bytes of local clients.
quorate_shell(totem_ipc
    byte_ring.cc client_transport.cc clients_counting.cc clients_receiving.cc clients_sending.cc clients_thread.cc
    clients_watching.cc deferred_wakeup.cc doorbell.cc lost_memory.cc poll_loop.cc server.cc stale_buffers.cc
    DEPENDS totem_client totem_core)
# Private: only this room's own files see libqb, whoever uses the server does not.
target_link_libraries(totem_ipc PRIVATE PkgConfig::QB)
