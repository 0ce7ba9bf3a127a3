# Real daemons in network namespaces, driven through the client libraries of Debian (needs root).
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# quorate_lab_test(NAME SCRIPT [ARGS...]): one run of a script against the daemons of this build.
# Most of them wait most of the time, so ./check runs two for each processor at once.
# @harness.long_only leaves a case of a script to ./check --long.
function(quorate_lab_test name script)
    add_test(NAME ${name}
        COMMAND ${CMAKE_COMMAND} -E env QUORATE_BUILD=${CMAKE_BINARY_DIR}
            ${Python3_EXECUTABLE} ${script} -v ${ARGN})
    set_tests_properties(${name} PROPERTIES LABELS lab TIMEOUT 600)
endfunction()

quorate_lab_test(e2e_lab ${CMAKE_CURRENT_SOURCE_DIR}/lab_test.py)
quorate_lab_test(e2e_ring ${CMAKE_CURRENT_SOURCE_DIR}/ring_test.py)
quorate_lab_test(e2e_load ${CMAKE_CURRENT_SOURCE_DIR}/load_test.py)
quorate_lab_test(e2e_cold_start ${CMAKE_CURRENT_SOURCE_DIR}/cold_start_test.py)
quorate_lab_test(e2e_real_networks ${CMAKE_CURRENT_SOURCE_DIR}/real_networks_test.py)
quorate_lab_test(e2e_networks ${CMAKE_CURRENT_SOURCE_DIR}/networks_test.py)
quorate_lab_test(e2e_failover ${CMAKE_CURRENT_SOURCE_DIR}/failover_test.py)
quorate_lab_test(e2e_lease ${CMAKE_CURRENT_SOURCE_DIR}/lease_test.py)
quorate_lab_test(e2e_rejoin ${CMAKE_CURRENT_SOURCE_DIR}/rejoin_test.py)
quorate_lab_test(e2e_convergence ${CMAKE_CURRENT_SOURCE_DIR}/convergence_test.py)
quorate_lab_test(e2e_preflight ${CMAKE_CURRENT_SOURCE_DIR}/preflight_test.py)
quorate_lab_test(e2e_stall ${CMAKE_CURRENT_SOURCE_DIR}/stall_test.py)
quorate_lab_test(e2e_explain ${CMAKE_CURRENT_SOURCE_DIR}/explain_test.py)
quorate_lab_test(e2e_health ${CMAKE_CURRENT_SOURCE_DIR}/health_test.py)
quorate_lab_test(e2e_hostile ${CMAKE_CURRENT_SOURCE_DIR}/hostile_test.py)
quorate_lab_test(e2e_hops ${CMAKE_CURRENT_SOURCE_DIR}/hops_test.py)
quorate_lab_test(interop_mixed_ring ${CMAKE_SOURCE_DIR}/tests/interop/mixed_ring_test.py)
quorate_lab_test(interop_storm ${CMAKE_SOURCE_DIR}/tests/interop/storm_test.py)
quorate_lab_test(interop_tools ${CMAKE_SOURCE_DIR}/tests/interop/tools_test.py EveryOption Following)
quorate_lab_test(interop_tools_situations ${CMAKE_SOURCE_DIR}/tests/interop/tools_test.py Situations)
quorate_lab_test(interop_maps ${CMAKE_SOURCE_DIR}/tests/interop/map_test.py)
quorate_lab_test(interop_libraries ${CMAKE_SOURCE_DIR}/tests/interop/libraries_test.py)
quorate_lab_test(interop_knet ${CMAKE_SOURCE_DIR}/tests/interop/knet_test.py)
quorate_lab_test(e2e_knet ${CMAKE_CURRENT_SOURCE_DIR}/knet_cluster_test.py)
quorate_lab_test(e2e_admin ${CMAKE_CURRENT_SOURCE_DIR}/admin_test.py)
quorate_lab_test(e2e_process ${CMAKE_CURRENT_SOURCE_DIR}/process_test.py)
quorate_lab_test(e2e_config_files ${CMAKE_CURRENT_SOURCE_DIR}/config_files_test.py)
quorate_lab_test(e2e_device ${CMAKE_CURRENT_SOURCE_DIR}/device_test.py)
quorate_lab_test(e2e_cfsd ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_test.py)
quorate_lab_test(e2e_cfsd_admin ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_admin_test.py)
quorate_lab_test(e2e_cfsd_api ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_api_test.py)
quorate_lab_test(e2e_cfsd_writes ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_writes_test.py)
quorate_lab_test(e2e_riders ${CMAKE_CURRENT_SOURCE_DIR}/riders_test.py)
quorate_lab_test(e2e_cfsd_history ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_history_test.py)
quorate_lab_test(e2e_cfsd_chaos ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_chaos_test.py)
quorate_lab_test(e2e_cfsd_two_node ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_two_node_test.py)
quorate_lab_test(e2e_cfsd_conflict ${CMAKE_CURRENT_SOURCE_DIR}/cfsd_conflict_test.py)
quorate_lab_test(e2e_boot ${CMAKE_CURRENT_SOURCE_DIR}/boot_test.py)
quorate_lab_test(e2e_report ${CMAKE_CURRENT_SOURCE_DIR}/report_test.py)
quorate_lab_test(e2e_takeover ${CMAKE_CURRENT_SOURCE_DIR}/takeover_test.py)
quorate_lab_test(e2e_pvecm ${CMAKE_CURRENT_SOURCE_DIR}/pvecm_test.py)
quorate_lab_test(e2e_membership ${CMAKE_CURRENT_SOURCE_DIR}/membership_test.py)
quorate_lab_test(e2e_proxmox ${CMAKE_CURRENT_SOURCE_DIR}/proxmox_test.py)
quorate_lab_test(e2e_change ${CMAKE_CURRENT_SOURCE_DIR}/change_test.py)
quorate_lab_test(e2e_staged_change ${CMAKE_CURRENT_SOURCE_DIR}/staged_change_test.py)
quorate_lab_test(e2e_systemd ${CMAKE_CURRENT_SOURCE_DIR}/systemd_test.py)
quorate_lab_test(e2e_reboot ${CMAKE_CURRENT_SOURCE_DIR}/reboot_test.py)
quorate_lab_test(e2e_readme ${CMAKE_CURRENT_SOURCE_DIR}/readme_test.py)
# These measure how long something takes, and must not wait for another test's processes.
set_tests_properties(e2e_cold_start e2e_stall e2e_hostile e2e_hops e2e_cfsd PROPERTIES RUN_SERIAL TRUE)
# The long ones first, so that none is left to run alone.
set_tests_properties(interop_mixed_ring e2e_networks PROPERTIES COST 3)
set_tests_properties(interop_tools interop_tools_situations e2e_load e2e_admin e2e_cfsd_chaos e2e_cfsd_two_node PROPERTIES COST 2)
add_test(NAME e2e_write_history COMMAND ${Python3_EXECUTABLE}
    ${CMAKE_CURRENT_SOURCE_DIR}/write_history_test.py -v)
foreach(judge traces frames)
    add_test(NAME interop_${judge}
        COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/interop/${judge}_test.py -v)
endforeach()
add_test(NAME unpack_peer COMMAND ${CMAKE_SOURCE_DIR}/packaging/unpack_peer_test)
add_test(NAME planted_lint COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/.ci/lint_test.py -v)
# These need nothing built.
set_tests_properties(e2e_write_history interop_traces interop_frames unpack_peer planted_lint
    PROPERTIES LABELS standalone)
# What is installed, not a lab: it needs no namespaces.
add_test(NAME install COMMAND ${CMAKE_SOURCE_DIR}/packaging/install_test ${CMAKE_BINARY_DIR})
