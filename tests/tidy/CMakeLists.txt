quorate_test(tidy_test tidy_test.cc paper_page_test.cc)
add_test(NAME tidy_imports COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/imports_test.py -v)
set_tests_properties(tidy_imports PROPERTIES LABELS standalone)
