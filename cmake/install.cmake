# cmake --install: programs, units and man pages where Debian has them; cmake --build --target
# uninstall takes away what the last install of this build folder put there.
if(CMAKE_INSTALL_PREFIX_INITIALIZED_TO_DEFAULT)
    set(CMAKE_INSTALL_PREFIX /usr CACHE PATH "Where to install" FORCE)
endif()
include(GNUInstallDirs)

set(QUORATE_UNIT_DIR lib/systemd/system CACHE PATH "Where systemd's units go, below the prefix")
install(FILES packaging/systemd/quorum.target packaging/systemd/quorate-suspend.service
    DESTINATION ${QUORATE_UNIT_DIR})
install(FILES packaging/systemd/before-ring.conf DESTINATION ${QUORATE_UNIT_DIR}/cfsd.service.d)
install(FILES packaging/completion/pvecm packaging/completion/totemctl packaging/completion/totem-sim
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES packaging/prometheus/quorate.rules.yml DESTINATION ${CMAKE_INSTALL_DATADIR}/quorate/prometheus)
install(TARGETS totemd cfsd totemctl RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
install(TARGETS pvecm totem-sim RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(PROGRAMS packaging/scripts/start-skipped-ring packaging/scripts/wait-for-files
    DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/quorate)
# Where the daemons look, whatever the prefix is; made here, as the configuration is copied into the
# first before anything has run.
install(DIRECTORY DESTINATION /etc/corosync)
install(DIRECTORY DESTINATION /etc/quorate/notify.d)
install(DIRECTORY DESTINATION /var/lib/corosync)
# Debian's corosync.conf has its log file there; without the directory no daemon would start with it.
install(DIRECTORY DESTINATION /var/log/corosync)
install(FILES packaging/man/totemd.8 packaging/man/pvecm.8 packaging/man/cfsd.8 packaging/man/totemctl.8
    DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES packaging/man/totem-sim.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(DIRECTORY sim/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/quorate)
install(CODE "set(QUORATE_SBINDIR ${CMAKE_INSTALL_SBINDIR})
set(QUORATE_BINDIR ${CMAKE_INSTALL_BINDIR})
set(QUORATE_LIBEXECDIR ${CMAKE_INSTALL_LIBEXECDIR})
set(QUORATE_UNIT_DIR ${QUORATE_UNIT_DIR})
set(QUORATE_MANDIR ${CMAKE_INSTALL_MANDIR})")
install(SCRIPT cmake/units.cmake)
install(SCRIPT cmake/tool_links.cmake)

add_custom_target(uninstall
    COMMAND ${CMAKE_COMMAND} -DMANIFEST=${CMAKE_BINARY_DIR}/install_manifest.txt
        -P ${CMAKE_SOURCE_DIR}/cmake/uninstall.cmake
    VERBATIM)
