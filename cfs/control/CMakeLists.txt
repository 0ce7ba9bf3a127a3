# The requests that pvecm sends to cfsd, and the client that sends them.
find_package(nlohmann_json REQUIRED)
quorate_shell(cfs_control
    client.cc protocol.cc
    history.cc shape.cc
    DEPENDS totem_file totem_core)
target_link_libraries(cfs_control PRIVATE nlohmann_json::nlohmann_json)
# Only an administrator's requests run this code.
target_compile_options(cfs_control PRIVATE -O1)
