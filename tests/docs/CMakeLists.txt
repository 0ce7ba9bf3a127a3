# The docs name only pages, headings, paths and property ids that exist. Needs nothing built.
add_test(NAME docs_references COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/references_test.py -v)
add_test(NAME docs_advice COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/advice_test.py -v)
add_test(NAME docs_commands COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/commands_test.py -v)
add_test(NAME docs_rules COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/rules_test.py -v)
add_test(NAME docs_history_rules COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/history_rules_test.py -v)
add_test(NAME docs_times COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/times_test.py -v)
set_tests_properties(docs_references docs_advice docs_commands docs_rules docs_history_rules docs_times
                     PROPERTIES LABELS standalone)

# This one runs the built pvecm.
add_test(NAME docs_pvecm_page COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/pvecm_page_test.py -v)
set_tests_properties(docs_pvecm_page PROPERTIES ENVIRONMENT QUORATE_BUILD=${CMAKE_BINARY_DIR})
