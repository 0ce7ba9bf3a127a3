# What a node records about faults, and the causes that follow from the records.
quorate_core(health_core
    catalogue.cc event.cc exchange.cc journal.cc recorder.cc timeline.cc finding.cc changes.cc problems.cc
    health.cc config_problems.cc file_problems.cc quorum_problems.cc redundancy.cc write_watch.cc proxmox_problems.cc
    host_problems.cc start_problems.cc margins.cc notifier.cc margin_problems.cc sleep_problems.cc keeper_commands.cc ssh_host.cc
    flaps.cc maintenance_problems.cc device_problems.cc remedy_check.cc witness_problems.cc
    DEPENDS totem_core totem_group totem_link)
# It runs after a fault, or for an administrator.
target_compile_options(health_core PRIVATE -O1)
