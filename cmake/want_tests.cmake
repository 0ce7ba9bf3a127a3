# Sets `want_tests`, and says why if the tests are not built. The result is not cached, so the next run of cmake
# notices a library that was installed meanwhile.
option(BUILD_TESTING "Build the tests" ON)
set(QUORATE_TESTS AUTO CACHE STRING "Build the tests: ON needs all their libraries, AUTO uses those that exist, or OFF")

set(want_tests OFF)
foreach(switch BUILD_TESTING QUORATE_TESTS)
    if(NOT ${switch})
        message(STATUS "The tests are not built, since ${switch} is off; -D${switch}=ON turns it on")
        return()
    endif()
endforeach()

string(TOUPPER "${QUORATE_TESTS}" wanted)
set(necessity REQUIRED)
if(wanted STREQUAL "AUTO")
    set(necessity QUIET)
endif()
find_package(GTest ${necessity})
set(Python3_ROOT_DIR /usr)  # the one that packaging/need installs, though another may come first on PATH
find_package(Python3 ${necessity} COMPONENTS Interpreter)
# Without one of these two, only the tests that link it are skipped.
find_package(rapidcheck ${necessity})
pkg_check_modules(KNET ${necessity} IMPORTED_TARGET libknet)

set(want_tests ON)
foreach(package GTest Python3)
    if(NOT ${package}_FOUND)
        message(STATUS "The tests are not built, since ${package} is missing; 'packaging/need unit' installs it")
        set(want_tests OFF)
    endif()
endforeach()
