// The load of this host, which tells a slow answer from a missing one.
#pragma once

#include <chrono>
#include <string>

#include "health/host_facts.h"

namespace totemctl::health {

[[nodiscard]] ::health::LoadFacts read_load();

// `timeout` on a host that keeps up, and up to four times as much on one that is far overloaded.
[[nodiscard]] std::chrono::seconds under_load(std::chrono::seconds timeout);

// Whether a thread of the daemon with this pid file runs, or waits only for a processor.
[[nodiscard]] bool has_runnable_thread(const std::string& pid_file);

}  // namespace totemctl::health
