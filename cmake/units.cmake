# Part of the installation: the units that name our programs. Only now is the prefix known, since
# `cmake --install --prefix DIR` replaces the configured one.
function(installed_path directory result)
    if(NOT IS_ABSOLUTE "${directory}")
        set(directory "${CMAKE_INSTALL_PREFIX}/${directory}")
    endif()
    cmake_path(ABSOLUTE_PATH directory NORMALIZE)
    set(${result} "${directory}" PARENT_SCOPE)
endfunction()

foreach(kind BINDIR SBINDIR LIBEXECDIR)
    installed_path("${QUORATE_${kind}}" path)
    # systemd gives these two a meaning.
    string(REPLACE "%" "%%" path "${path}")
    string(REPLACE " " "\\x20" CMAKE_INSTALL_FULL_${kind} "${path}")
endforeach()

installed_path("${QUORATE_UNIT_DIR}" units)
foreach(unit totemd cfsd cfsd-backlog wait-quorum quorate-notify quorate-wake)
    set(path "${units}/${unit}.service")
    message(STATUS "Installing: $ENV{DESTDIR}${path}")
    configure_file("${CMAKE_CURRENT_LIST_DIR}/../packaging/systemd/${unit}.service.in" "$ENV{DESTDIR}${path}"
        NO_SOURCE_PERMISSIONS @ONLY)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${path}")
endforeach()
