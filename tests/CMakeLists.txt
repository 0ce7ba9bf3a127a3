# Tests mirror the tree: tests/<room> holds what proves <room>.
find_package(GTest REQUIRED)

# GoogleTest is compiled once, for every test program.
add_library(quorate_test_pch OBJECT support/pch.cc)
target_link_libraries(quorate_test_pch PUBLIC GTest::gtest quorate_test_options)
# ccache keeps nothing that was built from a precompiled header without this.
target_compile_options(quorate_test_pch PUBLIC $<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
target_precompile_headers(quorate_test_pch PUBLIC
    <algorithm> <array> <chrono> <cstdint> <map> <optional> <span> <string> <variant> <vector>
    <gtest/gtest.h>)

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
add_subdirectory(tidy)
add_subdirectory(docs)
add_subdirectory(e2e)
