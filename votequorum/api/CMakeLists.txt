# The doors of quorum and votequorum: bytes of clients to calls and back, pure.
quorate_core(votequorum_doors
    quorum_door.cc votequorum_door.cc pmxcfs_denial.cc pmxcfs_pause.cc
    DEPENDS votequorum_core totem_doors)
quorate_compile_alone(quorum_door.cc)
