# The language, the compilers that the project accepts, and the C++ library that the programs carry.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and a file that is scanned is left out of the unity build

if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22)
    # For the lint and the fuzzers. By itself, clang takes the older C++ library of the distribution.
    execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
    cmake_path(GET libgcc PARENT_PATH gcc_folder)
    cmake_path(NORMAL_PATH gcc_folder)
    add_compile_options(--gcc-install-dir=${gcc_folder})
    add_link_options(--gcc-install-dir=${gcc_folder})
elseif(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
    message(FATAL_ERROR "Quorate needs GCC 16 or newer, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_ID} "
        "${CMAKE_CXX_COMPILER_VERSION}. Put a newer c++ first on PATH, or name it in CXX. "
        "Then configure with --fresh, since the build folder remembers the compiler.")
endif()

# Debian 12 and 13 have an older libstdc++ than the compiler, so each program carries its own. No program may link
# a shared C++ library, which would bring the older one into the same process.
add_link_options(-static-libstdc++)
# The arithmetic that it needs comes from libgcc.a, for the same reason. The unwinder stays that of the shared
# libgcc_s, unlike with -static-libgcc, because the C library uses that one to end a thread.
string(APPEND CMAKE_CXX_STANDARD_LIBRARIES " -l:libstdc++.a -lgcc")
# Debian's GCC passes these by itself, and others do not. The build id ties a core dump to its program.
add_link_options(LINKER:--as-needed,--build-id)
