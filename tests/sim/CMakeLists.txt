# Targets of this room.
quorate_test(sim_parts_test SEARCH
    coverage_test.cc event_queue_test.cc frame_rules_test.cc network_test.cc networks_test.cc node_clock_test.cc scenario_test.cc
    fault_kinds_test.cc
    DEPENDS quorate_sim)
quorate_test(sim_checkers_test
    store_disk_test.cc ../cfs/store/store_contract.cc checkers_test.cc file_checkers_test.cc file_content_test.cc
    file_liveness_test.cc quorum_checker_test.cc token_checkers_test.cc file_sides_test.cc lease_checker_test.cc
    status_checker_test.cc link_checkers_test.cc promise_checkers_test.cc
    backlog_checkers_test.cc quarantine_checker_test.cc old_violations_test.cc
    DEPENDS quorate_sim cfs_core)
quorate_test(sim_world_test SEARCH
    world_test.cc
    device_files_test.cc config_test.cc config_checkers_test.cc situations_test.cc strikes_test.cc
    played_commands_test.cc device_upkeep_test.cc untidy_checkers_test.cc
    DEPENDS quorate_sim)
quorate_test(sim_experiment_test
    timers_test.cc shares_test.cc decisions_test.cc experiment_test.cc story_test.cc ask_test.cc
    DEPENDS sim_ask)

# Schedules of faults as values. Each run of rapidcheck draws a new seed; here it is fixed, so that
# ctest gives the same verdict twice; without the variable the program tries new ones.
quorate_test(sim_partition_schedule_test partition_schedule_test.cc DEPENDS quorate_sim rapidcheck)
set_tests_properties(sim_partition_schedule_test PROPERTIES ENVIRONMENT "RC_PARAMS=seed=20240229 max_success=15")
# Shrinking is left to the stages long-simulator and long-sanitizers.
if(NOT QUORATE_SANITIZE)
    set_property(TEST sim_partition_schedule_test APPEND PROPERTY
        ENVIRONMENT GTEST_FILTER=-*Schedules.Shrink*)
endif()

# Builds the simulator with both compilers: minutes, so only `ctest -C long` runs it.
add_test(NAME sim_compare_compilers CONFIGURATIONS long
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compare_compilers ${CMAKE_BINARY_DIR}/compilers)
set_tests_properties(sim_compare_compilers PROPERTIES LABELS slow TIMEOUT 3600)

# Few seeds count in so short and calm a world: one more is tried, and the campaign fails.
add_test(NAME sim_enforce COMMAND totem-sim run --faults calm --nodes 2 --seconds 10 --seeds 100 --enforce)
set_tests_properties(sim_enforce PROPERTIES PASS_REGULAR_EXPRESSION "seeds 101, .*too few seeds")

# report_test.py needs Chromium, and is the stage long-report of ./check.
add_test(NAME sim_commands COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/commands_test.py -v)
add_test(NAME sim_twins COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/twins_test.py -v)
add_test(NAME sim_flapping_line CONFIGURATIONS long
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/flapping_line_test.py -v)
add_test(NAME sim_quarantine COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/quarantine_test.py -v)
add_test(NAME sim_answers COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/answers_test.py -v)
add_test(NAME sim_options COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/options_test.py -v)
set_tests_properties(sim_flapping_line sim_quarantine sim_commands sim_twins sim_answers sim_options
    PROPERTIES ENVIRONMENT QUORATE_BUILD=${CMAKE_BINARY_DIR})
# A sanitizer keeps freed memory. The label tells ./check --release that only the plain build has this test.
if(NOT QUORATE_SANITIZE)
    add_test(NAME sim_growth COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/growth_test.py -v)
    set_tests_properties(sim_growth PROPERTIES LABELS unsanitized ENVIRONMENT QUORATE_BUILD=${CMAKE_BINARY_DIR})
endif()
