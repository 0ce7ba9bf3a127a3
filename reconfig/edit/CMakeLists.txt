# Edits of the text of corosync.conf that pvecm and the simulator share.
quorate_core(reconfig_edit device_section.cc DEPENDS reconfig_change totem_config)
# It runs for an administrator.
target_compile_options(reconfig_edit PRIVATE -O1)
