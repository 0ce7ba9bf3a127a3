# Benchmarks: ratios against a peer, never timed tests (docs: bench/README.md).
add_executable(seal_bench seal_bench.cc)
target_link_libraries(seal_bench PRIVATE quorate_options totem_seal)
add_executable(store_bench store_bench.cc)
target_link_libraries(store_bench PRIVATE quorate_options cfs_store)
add_executable(files_bench files_bench.cc)
target_link_libraries(files_bench PRIVATE quorate_options totem_core CLI11::CLI11 Threads::Threads)
add_executable(fanout_bench fanout_bench.cc)
target_link_libraries(fanout_bench PRIVATE quorate_options totem_net)
