# Quorate: a corosync-free cluster stack. One target per room; docs/architecture.md names the rooms.
cmake_minimum_required(VERSION 3.25)
project(quorate VERSION 0.1.0 LANGUAGES CXX)

include(cmake/quorate.cmake)

option(QUORATE_TESTS "Build the tests" OFF)
option(QUORATE_BENCH "Build the benchmarks" OFF)
set(QUORATE_SANITIZE "" CACHE STRING "Sanitizers to build with, as for -fsanitize=")

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(Boost REQUIRED)
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(QB REQUIRED IMPORTED_TARGET libqb)
pkg_check_modules(FUSE REQUIRED IMPORTED_TARGET fuse3)

enable_testing()

# Cores first: each may link only what stands above it here.
add_subdirectory(totem/core)
add_subdirectory(totem/config)
add_subdirectory(totem/group)
add_subdirectory(votequorum/core)
add_subdirectory(totem/api)
add_subdirectory(votequorum/api)
add_subdirectory(totem/client)
add_subdirectory(cfs/core)
# Shells.
add_subdirectory(totem/host)
add_subdirectory(totem/process)
add_subdirectory(totem/net)
add_subdirectory(totem/ipc)
add_subdirectory(totemd)
add_subdirectory(totemctl/engine)
add_subdirectory(totemctl)
add_subdirectory(pvecm)
add_subdirectory(cfs/store)
add_subdirectory(cfs/fuse)
add_subdirectory(cfs/daemon)
# The simulated world and the tests.
add_subdirectory(sim)
add_subdirectory(tests/clients)
if(QUORATE_TESTS)
    add_subdirectory(tests)
endif()
if(QUORATE_BENCH)
    add_subdirectory(bench)
endif()

include(cmake/install.cmake)
