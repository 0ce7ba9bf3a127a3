# The pve2 IPC service, through which Proxmox's programs read their configuration.
quorate_shell(cfs_api
    guest_index.cc guest_properties.cc reply_parts.cc request_handler.cc service.cc
    DEPENDS cfs_core cfs_status totem_ipc)
target_link_libraries(cfs_api PRIVATE PkgConfig::SODIUM)
