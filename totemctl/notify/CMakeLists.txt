# totemctl notify: watches the list of problems, and sends mail and runs hooks when it changes.
find_package(nlohmann_json REQUIRED)
pkg_check_modules(CPG_DOOR REQUIRED IMPORTED_TARGET libcpg)
quorate_shell(totemctl_notify
    commands.cc delivery.cc message.cc peers.cc service.cc
    DEPENDS totemctl_health)
target_compile_options(totemctl_notify PRIVATE -Og)
target_link_libraries(totemctl_notify PRIVATE nlohmann_json::nlohmann_json PkgConfig::CPG_DOOR)
