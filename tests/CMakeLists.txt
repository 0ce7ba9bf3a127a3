# Tests mirror the tree: tests/<room> holds what proves <room>.

# ctest names the tests that it has skipped, but not their reasons.
file(WRITE ${CMAKE_BINARY_DIR}/CTestCustom.cmake "set(CTEST_CUSTOM_POST_TEST
    [[\"${CMAKE_CURRENT_SOURCE_DIR}/support/skipped-tests\" Testing/Temporary/LastTest.log.tmp]])\n")

# GoogleTest is compiled once, for every test program.
add_library(quorate_test_pch OBJECT support/pch.cc)
target_link_libraries(quorate_test_pch PUBLIC GTest::gtest quorate_test_options)
# ccache keeps nothing that was built from a precompiled header without this.
target_compile_options(quorate_test_pch PUBLIC $<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
target_precompile_headers(quorate_test_pch PUBLIC
    <algorithm> <array> <chrono> <cstdint> <map> <optional> <span> <string> <variant> <vector>
    <gtest/gtest.h>)

add_custom_target(core_tests)
add_custom_target(quick_tests)
add_subdirectory(totem/core)
add_subdirectory(totem/config)
add_subdirectory(totem/knet)
add_subdirectory(totem/link)
add_subdirectory(reconfig/change)
add_subdirectory(reconfig/rejoin)
add_subdirectory(reconfig/explorer)
add_subdirectory(health)
add_subdirectory(totem/host)
add_subdirectory(totem/group)
add_subdirectory(votequorum)
add_subdirectory(totem/client)
add_subdirectory(cfs)
add_subdirectory(cfs/daemon)
add_subdirectory(cfs/explorer)
add_subdirectory(totem/net)
add_subdirectory(totem/api)
add_subdirectory(totem/ipc)
add_subdirectory(totem/process)
add_subdirectory(totemd)
add_subdirectory(pvecm)
add_subdirectory(totemctl)
add_subdirectory(fuzz)
add_subdirectory(sim)
add_subdirectory(mutants)
add_subdirectory(invariants)
add_subdirectory(release)
add_subdirectory(tidy)
add_subdirectory(docs)
add_subdirectory(e2e)

# These spend their time in the test's own code, so it is optimised.
set_target_properties(cfs_test_cluster cfs_replica_with_mutants cfs_replica_random_test cfs_replica_mutants_test
    cfs_outages_test cfs_model_test reconfig_explorer_test reconfig_planner_explorer_test votequorum_option_table_test
    totem_evs_chaos_test tidy_test PROPERTIES QUORATE_SEARCH ON)
