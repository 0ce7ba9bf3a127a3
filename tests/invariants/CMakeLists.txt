# Only a bug breaks an invariant, so the rows set private members as a bug would.
quorate_test(invariants_test
    replica_test.cc files_test.cc leases_test.cc complete_test.cc
    DEPENDS cfs_backlog cfs_deferred totem_link votequorum_core)
target_compile_options(invariants_test PRIVATE -fno-access-control)
