add_test(NAME release_check COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/run_test.py -v)
set_tests_properties(release_check PROPERTIES LABELS standalone)
add_test(NAME release_plan COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/plan_test.py -v)
set_tests_properties(release_plan PROPERTIES ENVIRONMENT QUORATE_BUILD=${CMAKE_BINARY_DIR})
