# corosync.conf: text to values, and values to what a node runs with.
quorate_core(totem_config
    address.cc
    build_links.cc
    build_sections.cc
    build_totem.cc
    device.cc
    device_check.cc
    dialect.cc
    dscp.cc
    encoding.cc
    examine.cc
    flatten.cc
    live_keys.cc
    load.cc
    local_node.cc
    misplaced.cc
    networks.cc
    problem.cc
    quorum_check.cc
    reload.cc
    resolve.cc
    resolve_link.cc
    runtime_keys.cc
    schema.cc
    syntax.cc
    timers.cc
    differences.cc editor.cc review.cc
    knet.cc
    DEPENDS totem_core)
quorate_compile_alone(timers.cc)
# It runs at a start and at a reload.
target_compile_options(totem_config PRIVATE -O1)
