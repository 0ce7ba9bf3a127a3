// Seed files. A run as a file: seed, size, profile and the list of faults, in TOML, so that a
// failing run can be kept, shrunk, read and turned into a test. internals/simulation.md shows one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sim/model/options.h"
#include "sim/model/schedule.h"
#include "totem/core/result.h"

namespace sim {

struct Scenario {
    Options options;
    Schedule schedule;
};

inline constexpr std::int64_t kSecondsLeast = 10;
// The longest run of so many nodes: 48 hours, but no more frames than 32 nodes send in ten hours.
[[nodiscard]] constexpr std::int64_t seconds_max(std::uint32_t nodes) {
    constexpr std::int64_t kTenHours = 36000;
    constexpr std::int64_t kTwoDays = 172800;
    return nodes <= 14 ? kTwoDays : kTenHours * 32 * 32 / nodes / nodes;
}

// Reads a file; `seed` replaces its seed. The error names file, line and field.
[[nodiscard]] totem::Result<Scenario> load_scenario(const std::string& path,
                                                    std::optional<std::uint64_t> seed = {});
// Fails for a file without any key, which is neither a seed file nor a scenario.
[[nodiscard]] totem::Result<void> check_not_empty(const std::string& path);
// The file that load_scenario() reads back to the same run.
[[nodiscard]] std::string format_scenario(const Scenario& scenario);

}  // namespace sim
