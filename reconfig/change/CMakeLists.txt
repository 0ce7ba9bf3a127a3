# Plans a change of the cluster's configuration, and decides when each step may begin.
quorate_core(reconfig_change change.cc device_removal.cc device_upkeep.cc layout.cc rules.cc forecast.cc sleep.cc DEPENDS votequorum_core)
# It runs for an administrator.
target_compile_options(reconfig_change PRIVATE -O1)
