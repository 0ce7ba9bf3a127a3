#include "totemctl/health/load.h"

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <sstream>
#include <unistd.h>

#include "totem/core/text.h"
#include "totem/host/boot.h"
#include "totemctl/health/mount_probe.h"

namespace totemctl::health {

// The file begins with "45.10 30.02 12.57 47/812". The average takes a minute to follow a sudden
// load, so the tasks that are runnable now count too, except for this one.
::health::LoadFacts read_load() {
    double minute = 0;
    double longer = 0;
    std::int64_t runnable = 0;
    std::istringstream(text_or_empty("/proc/loadavg")) >> minute >> longer >> longer >> runnable;
    return {.tasks = std::max<std::int64_t>(std::llround(minute), runnable - 1),
            .processors = std::max<std::int64_t>(::sysconf(_SC_NPROCESSORS_ONLN), 1)};
}

std::chrono::seconds under_load(std::chrono::seconds timeout) {
    constexpr std::int64_t kTolerated = 4;  // tasks for each processor
    constexpr std::int64_t kFactorMax = 4;
    const ::health::LoadFacts load = read_load();
    return std::clamp(timeout * load.tasks / (kTolerated * load.processors), timeout,
                      timeout * kFactorMax);
}

bool has_runnable_thread(const std::string& pid_file) {
    const auto pid = totem::host::lock_holder(pid_file);
    std::error_code error;
    for (std::filesystem::directory_iterator
             at(totem::text("/proc/{}/task", pid.value_or(0)), error),
         end;
         at != end; at.increment(error)) {
        if (text_or_empty(at->path() / "status").contains("State:\tR")) {
            return true;
        }
    }
    return false;
}

}  // namespace totemctl::health
