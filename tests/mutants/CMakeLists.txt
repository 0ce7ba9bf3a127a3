# What counts as a kill, told to the hunter by a simulator that is none.
add_test(NAME mutants_hunt_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/hunt_test)
# Each planted bug still fits the product's source.
add_test(NAME mutants_apply COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/plant --check)
add_test(NAME mutants_plant COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/plant_test.py -v)
set_tests_properties(mutants_apply mutants_plant PROPERTIES LABELS standalone)
