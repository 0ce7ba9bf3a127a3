# How every target of the project is built: warnings, sanitizers, where programs go.

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)  # or make compiles a library only after those that it links
if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

# A build folder keeps its first choice, since a new launcher would compile every file again.
find_program(QUORATE_CCACHE ccache)
if(NOT QUORATE_CCACHE)
    set(QUORATE_CCACHE OFF CACHE FILEPATH "The path of ccache, or OFF" FORCE)
else()
    # With the sloppiness ccache needs to keep objects built from a precompiled header, and with
    # relative paths, so that all clones of the tree share one cache.
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros
        CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${QUORATE_CCACHE})
endif()

# No more compilers than fit into the memory that is free now, since on a node most of it belongs to guests.
execute_process(COMMAND ${CMAKE_SOURCE_DIR}/packaging/compilers --free
    OUTPUT_VARIABLE memory_mb OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
math(EXPR compilers "${memory_mb} / 1600")
if(compilers LESS 1)
    set(compilers 1)
endif()
set_property(GLOBAL PROPERTY JOB_POOLS compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE compilers)

# The files of a target are compiled as one. Each further unit would spend about five seconds on the same headers.
# Off where every file must be compiled by itself, as for clang-tidy and the preset edit.
option(CMAKE_UNITY_BUILD "Compile files of a room together" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
# Only with the compilers that the tests use: the new warnings of a later one must not stop a user's build.
set(reference_compiler OFF)
if("${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 16|Clang 22)\\.")
    set(reference_compiler ON)
endif()
option(QUORATE_WERROR "Treat the compiler's warnings as errors" ${reference_compiler})

add_library(quorate_options INTERFACE)
# Lines for a backtrace, and no more: all that a debugger could show takes a quarter of the compiler's time.
target_compile_options(quorate_options INTERFACE
    -g1 -Wall -Wextra -Wpedantic -Wconversion -Wshadow $<$<BOOL:${QUORATE_WERROR}>:-Werror>)
# A large unit compiles sooner if g++ collects no garbage below 1 GB, but the largest then needs 2.1 GB instead of 1.6.
cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR memory_each_mb "${memory_mb} / ${processors}")
set(memory_to_spare OFF)
if(memory_each_mb GREATER_EQUAL 3000)
    set(memory_to_spare ON)
endif()
option(QUORATE_LARGE_HEAP "Let g++ use more memory, to compile sooner" ${memory_to_spare})
if(QUORATE_LARGE_HEAP AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    target_compile_options(quorate_options INTERFACE --param=ggc-min-heapsize=1048576)
endif()
target_include_directories(quorate_options INTERFACE ${CMAKE_SOURCE_DIR})
# Unity builds include sources by absolute path. In __FILE__ that would make every clone miss the cache.
target_compile_options(quorate_options INTERFACE -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
if(QUORATE_SANITIZE)
    target_compile_options(quorate_options INTERFACE
        -fsanitize=${QUORATE_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer
        -Wno-error)  # g++ gives false alarms in instrumented code; the plain build has them as errors
    target_link_options(quorate_options INTERFACE -fsanitize=${QUORATE_SANITIZE})
endif()

# For the copy that tests/mutants/run builds. It changes no flag, so that ccache has each unit without a bug already.
option(QUORATE_MUTANTS "Let QUORATE_MUTANT switch a planted bug on in each test program" OFF)

# quorate_shell(NAME SOURCES... [DEPENDS targets...]): a room that touches the world.
function(quorate_shell name)
    cmake_parse_arguments(ROOM "" "" "DEPENDS" ${ARGN})
    add_library(${name} STATIC ${ROOM_UNPARSED_ARGUMENTS})
    target_link_libraries(${name} PUBLIC ${ROOM_DEPENDS} PRIVATE quorate_options)
    target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
    # g++ takes files that are compiled as one for headers, where an unnamed namespace would be a mistake.
    target_compile_options(${name} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endfunction()

# quorate_compile_alone(SOURCES...): for files with a private name that another file of the target has too.
function(quorate_compile_alone)
    set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# quorate_cold(TARGET PATTERN): no message, write or simulated event waits for the files of TARGET that match. They
# become a unit of their own with -O1, which compiles in about two thirds of the time.
function(quorate_cold name pattern)
    if(NOT CMAKE_UNITY_BUILD)
        return()
    endif()
    get_target_property(hot ${name} SOURCES)
    set(cold ${hot})
    list(FILTER cold INCLUDE REGEX "^(${pattern})")
    list(REMOVE_ITEM hot ${cold})
    add_library(${name}_cold OBJECT ${cold})
    foreach(property COMPILE_DEFINITIONS COMPILE_OPTIONS INCLUDE_DIRECTORIES LINK_LIBRARIES)
        get_property(value TARGET ${name} PROPERTY ${property})
        set_property(TARGET ${name}_cold PROPERTY ${property} ${value})
    endforeach()
    target_compile_options(${name}_cold PRIVATE -O1)
    set_property(TARGET ${name} PROPERTY SOURCES ${hot} $<TARGET_OBJECTS:${name}_cold>)
endfunction()

option(QUORATE_COVERAGE "Count the lines of the cores that run, for gcov" OFF)

# quorate_core(NAME SOURCES... [DEPENDS targets...]): a pure room: no exceptions, no RTTI, and of libraries
# only functions that do no I/O and always give the same result.
# Under sanitizers RTTI stays, since UBSan's vptr check needs it.
function(quorate_core name)
    quorate_shell(${name} ${ARGN})
    target_compile_options(${name} PRIVATE -fno-exceptions)
    if(NOT QUORATE_SANITIZE)
        target_compile_options(${name} PRIVATE -fno-rtti)
    endif()
    if(QUORATE_COVERAGE)
        # Nothing is inlined early, so that each line keeps its own counter.
        target_compile_options(${name} PRIVATE --coverage -O1 -fno-early-inlining -Wno-error)
        target_link_options(${name} INTERFACE --coverage)
    endif()
endfunction()

# How test code is built. What it tests is optimised in its own library; more than this here costs
# only the time of whoever waits for the compiler, who is most of a test run on a new machine.
add_library(quorate_test_options INTERFACE)
target_link_libraries(quorate_test_options INTERFACE quorate_options)
target_compile_options(quorate_test_options INTERFACE $<IF:$<BOOL:$<TARGET_PROPERTY:QUORATE_SEARCH>>,-O1,-Og>)
if(QUORATE_SANITIZE)
    target_compile_options(quorate_test_options INTERFACE -O0)
endif()
# A change to a core links nearly every test again, and lld does that several times as fast.
find_program(QUORATE_LLD ld.lld)
if(QUORATE_LLD)
    target_link_options(quorate_test_options INTERFACE -fuse-ld=lld)
endif()

# quorate_core_tests(NAMES...): ./check builds and runs these before all others, so that results appear early.
function(quorate_core_tests)
    add_dependencies(core_tests ${ARGN})
    set_tests_properties(${ARGN} PROPERTIES LABELS core)
endfunction()

# quorate_test_needing(NAME NEED COMMAND...): a ctest entry that is skipped where tests/support/run-or-skip misses NEED.
function(quorate_test_needing name need)
    add_test(NAME ${name} COMMAND ${CMAKE_SOURCE_DIR}/tests/support/run-or-skip ${name} ${need} ${ARGN})
    set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77 ENVIRONMENT QUORATE_BUILD=${CMAKE_BINARY_DIR})
endfunction()

# quorate_test(NAME SOURCES... [DEPENDS targets...] [NEEDS need | SEARCH | ON_REQUEST]): one GoogleTest program, one
# ctest entry. Its files are compiled together: names that two of them have need a namespace of the file's own.
# Runs in the source directory, where its data is. A SEARCH only computes, and for long, so
# ./check leaves it to --all. With ON_REQUEST it is built only by name, and only `ctest -C long` runs it.
function(quorate_test name)
    cmake_parse_arguments(ROOM "SEARCH;ON_REQUEST" NEEDS DEPENDS ${ARGN})
    foreach(library rapidcheck PkgConfig::KNET)
        if(library IN_LIST ROOM_DEPENDS AND NOT TARGET ${library})
            string(REPLACE PkgConfig::KNET libknet library ${library})
            message(STATUS "${name} is not built, since ${library} is missing; 'packaging/need unit' installs it")
            add_custom_target(${name})
            add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E echo "${name} ..." "skipped '${library} is missing'")
            set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION skipped)
            return()
        endif()
    endforeach()
    add_executable(${name} ${ROOM_UNPARSED_ARGUMENTS})
    if(QUORATE_MUTANTS)
        target_sources(${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests/support/planted_bug.cc)
        quorate_compile_alone(${CMAKE_SOURCE_DIR}/tests/support/planted_bug.cc)
    endif()
    target_link_libraries(${name} PRIVATE ${ROOM_DEPENDS} quorate_test_options GTest::gtest_main)
    target_compile_options(${name} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
    target_precompile_headers(${name} REUSE_FROM quorate_test_pch)
    # Relative to where tests run, so that every clone of the tree compiles to the same object.
    target_compile_definitions(${name} PRIVATE QUORATE_SOURCE_DIR=".")
    if(ROOM_NEEDS)
        quorate_test_needing(${name} "${ROOM_NEEDS}" $<TARGET_FILE:${name}> WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    elseif(ROOM_ON_REQUEST)
        set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
        add_test(NAME ${name} CONFIGURATIONS long COMMAND ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    else()
        add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    endif()
    if(ROOM_SEARCH)
        set_tests_properties(${name} PROPERTIES LABELS search)
    elseif(NOT ROOM_NEEDS AND NOT ROOM_ON_REQUEST)
        add_dependencies(quick_tests ${name})
    endif()
endfunction()
