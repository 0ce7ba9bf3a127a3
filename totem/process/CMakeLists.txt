# What every daemon does to its own process: log, pid file, background, systemd.
quorate_shell(totem_process last_words.cc log.cc log_routes.cc process.cc read_file.cc time_of_day.cc
    fatal_error.cc child_process.cc helper_process.cc probe.cc DEPENDS totem_file totem_config)
# From their headers alone, since the shared libraries need the distribution's libstdc++.
target_link_libraries(totem_process PRIVATE
    $<COMPILE_ONLY:spdlog::spdlog_header_only> fmt::fmt-header-only Threads::Threads)
# No message waits for this code.
target_compile_options(totem_process PRIVATE -O1)
