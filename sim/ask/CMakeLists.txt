# The commands for administrators: each makes experiments, runs them and words an answer.
quorate_shell(sim_ask
    latency.cc partition.cc partition_all.cc plan.cc preflight.cc reply.cc scenario.cc words.cc
    failures.cc measure.cc picture.cc setup.cc timeouts.cc campaign.cc twins.cc watchdog.cc reasons.cc device.cc
    DEPENDS quorate_sim reconfig_edit sim_report totem_config)
find_package(nlohmann_json REQUIRED)
target_link_libraries(sim_ask PRIVATE nlohmann_json::nlohmann_json)
# No simulated event runs this code.
target_compile_options(sim_ask PRIVATE -Og)
