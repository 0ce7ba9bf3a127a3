# What proves totem/config.
quorate_test(totem_config_test
    files_test.cc
    fuzz_test.cc
    live_keys_test.cc
    local_node_test.cc
    man_page_test.cc
    networks_test.cc
    parse_test.cc
    quorum_check_test.cc
    real_files_test.cc
    reload_test.cc
    device_test.cc
    editor_test.cc
    knet_test.cc
    DEPENDS totem_config)
