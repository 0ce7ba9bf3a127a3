# An object library, so that its operator new is always linked.
add_library(cfs_explorer OBJECT arena.cc fingerprint.cc machine.cc moves.cc network.cc search.cc story.cc)
target_link_libraries(cfs_explorer PRIVATE quorate_options)
target_compile_options(cfs_explorer PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
quorate_test(cfs_explorer_test explorer_test.cc DEPENDS cfs_explorer cfs_core)
