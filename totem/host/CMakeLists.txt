# What only the machine can tell about a configuration.
quorate_shell(totem_host facts.cc history.cc mount_table.cc config_file.cc config_check.cc boot.cc example_config.cc
    DEPENDS totem_config totem_file totem_route)
# Owning a descriptor and syncing a file, for modules that need nothing else of totem/host and totem/net.
quorate_shell(totem_file durable_file.cc ../net/file_descriptor.cc)
# The kernel's routes, which totem/net needs too.
quorate_shell(totem_route route.cc DEPENDS PkgConfig::MNL)
# totem_host runs at a start and at a reload.
target_compile_options(totem_host PRIVATE -O1)
