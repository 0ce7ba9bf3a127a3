# Part of the installation: totemctl answers to the names of corosync's tools, and the configuration file
# has its man page. Where another package has such a file, it stays, as does its man page.
foreach(name corosync-quorumtool corosync-cfgtool corosync-cmapctl corosync-cpgtool corosync-keygen)
    set(link "${CMAKE_INSTALL_PREFIX}/${QUORATE_SBINDIR}/${name}")
    set(page "${CMAKE_INSTALL_PREFIX}/${QUORATE_MANDIR}/man8/${name}.8")
    set(target "")
    if(IS_SYMLINK "$ENV{DESTDIR}${link}")
        file(READ_SYMLINK "$ENV{DESTDIR}${link}" target)
    endif()
    if(EXISTS "$ENV{DESTDIR}${link}" AND NOT target STREQUAL "totemctl")
        message(STATUS "Left alone: ${link}, of another package")
        continue()
    endif()
    file(CREATE_LINK totemctl "$ENV{DESTDIR}${link}" SYMBOLIC)
    file(CREATE_LINK totemctl.8 "$ENV{DESTDIR}${page}" SYMBOLIC)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${link}" "${page}")
endforeach()

set(page "${CMAKE_INSTALL_PREFIX}/${QUORATE_MANDIR}/man5/corosync.conf.5")
if(EXISTS "$ENV{DESTDIR}${page}.gz")
    message(STATUS "Left alone: ${page}.gz, of another package")
else()
    file(INSTALL "${CMAKE_CURRENT_LIST_DIR}/../packaging/man/corosync.conf.5" DESTINATION
        "${CMAKE_INSTALL_PREFIX}/${QUORATE_MANDIR}/man5")
endif()

# totemctl runs our pvecm under this name for sleep and wake.
set(link "${CMAKE_INSTALL_PREFIX}/${QUORATE_LIBEXECDIR}/quorate/totemctl-sleep")
file(CREATE_LINK ../../bin/pvecm "$ENV{DESTDIR}${link}" SYMBOLIC)
list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${link}")

# Like quorate-wake.service, this unit needs no `systemctl enable`.
cmake_path(ABSOLUTE_PATH QUORATE_UNIT_DIR BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}" OUTPUT_VARIABLE units)
set(link "${units}/sleep.target.wants/quorate-suspend.service")
file(MAKE_DIRECTORY "$ENV{DESTDIR}${units}/sleep.target.wants")
file(CREATE_LINK ../quorate-suspend.service "$ENV{DESTDIR}${link}" SYMBOLIC)
list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${link}")
