# An object library, so that its operator new is always linked.
add_library(cfs_explorer OBJECT arena.cc fingerprint.cc machine.cc moves.cc network.cc search.cc story.cc)
target_link_libraries(cfs_explorer PRIVATE quorate_options)
target_compile_options(cfs_explorer PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
quorate_test(cfs_explorer_test SEARCH explorer_test.cc DEPENDS cfs_explorer cfs_core sim_oracle)
# stdc++ as for cfs_replica_mutants_test.
quorate_test(cfs_explorer_mutants_test ON_REQUEST mutants_test.cc
    DEPENDS cfs_explorer cfs_replica_with_mutants stdc++ cfs_core sim_oracle)
if(QUORATE_SANITIZE)
    # The search is many times slower there.
    set_tests_properties(cfs_explorer_test PROPERTIES ENVIRONMENT EXPLORER_MOVES=2)
    set_tests_properties(cfs_explorer_mutants_test PROPERTIES ENVIRONMENT GTEST_FILTER=-*.PositionsTrusted)
else()
    set_tests_properties(cfs_explorer_test PROPERTIES ENVIRONMENT EXPLORER_QUICK=1)
endif()
