# totemctl: corosync's administration tools in one program.
find_package(nlohmann_json REQUIRED)
quorate_shell(totemctl_tools
    arguments.cc cfgtool.cc cmapctl.cc cpgtool.cc group_text.cc health_tools.cc keygen.cc link_text.cc map_changes.cc
    map_text.cc path_detail.cc quorumtool.cc tools.cc
    DEPENDS totemctl_engine totemctl_health totemctl_notify totem_seal nlohmann_json::nlohmann_json)
quorate_compile_alone(cmapctl.cc cpgtool.cc keygen.cc quorumtool.cc)
# The tools wait for daemons, not for the processor.
target_compile_options(totemctl_tools PRIVATE -Og)
target_compile_definitions(totemctl_tools PRIVATE QUORATE_RELEASE="${PROJECT_VERSION}")
pkg_check_modules(CPG_DOOR REQUIRED IMPORTED_TARGET libcpg)
target_link_libraries(totemctl_tools PRIVATE PkgConfig::CPG_DOOR)

add_executable(totemctl main.cc)
target_link_libraries(totemctl PRIVATE totemctl_tools quorate_options)
