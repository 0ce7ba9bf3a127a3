# Hostile bytes against whole state machines.
quorate_test(totem_node_fuzz_test node_fuzz_test.cc DEPENDS totem_core)
quorate_test(totem_stack_fuzz_test stack_fuzz_test.cc DEPENDS totem_doors votequorum_doors)

# The targets for libFuzzer. fuzz_seeds_test runs their seeds; the preset fuzz also links the fuzzer.
find_package(nlohmann_json REQUIRED)
add_library(fuzz_targets STATIC EXCLUDE_FROM_ALL
    target.cc targets/config.cc targets/diagnosis.cc targets/link.cc targets/rejoin.cc targets/ring.cc
    targets/codecs.cc targets/control.cc targets/pve2.cc targets/remote.cc targets/replica.cc targets/transfer.cc
    targets/knet.cc targets/backlog.cc targets/guests.cc)
target_link_libraries(fuzz_targets
    PUBLIC totem_core
    PRIVATE cfs_api cfs_backlog cfs_control cfs_history pvecm_channel pvecm_guests health_core totem_doors totem_knet_transport reconfig_rejoin votequorum_doors
        GTest::gtest nlohmann_json::nlohmann_json quorate_options)
target_compile_definitions(fuzz_targets PRIVATE QUORATE_SOURCE_DIR=".")
target_compile_options(fuzz_targets PRIVATE -O1 $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
quorate_test(fuzz_seeds_test ON_REQUEST seeds_test.cc DEPENDS fuzz_targets)
add_executable(fuzz_parsers EXCLUDE_FROM_ALL libfuzzer.cc)
target_link_libraries(fuzz_parsers PRIVATE fuzz_targets quorate_test_options)
target_link_options(fuzz_parsers PRIVATE -fsanitize=fuzzer)
