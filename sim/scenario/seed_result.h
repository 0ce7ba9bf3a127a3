// What one seed has done, and its way from the process that ran it to that of its campaign.
#pragma once

#include <string>
#include <string_view>

#include "sim/scenario/run_summary.h"
#include "sim/world/world.h"

namespace sim {

struct SeedResult {
    Played played;
    Outcome outcome;
};

// Only for a process of the same program. Played::options is left out, since the seed gives it.
[[nodiscard]] std::string pack(SeedResult result);
[[nodiscard]] SeedResult unpack(std::string_view bytes);

}  // namespace sim
