// At which share of its occasions a campaign checked each property and carried out each command,
// and whether that is enough.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/command_counts.h"
#include "sim/trace/tally.h"
#include "totem/core/result.h"

namespace sim {

// The least share of each property or command, in percent.
using Floors = std::map<std::string, std::uint32_t>;

// Reads "Q17=60,add-node=25".
[[nodiscard]] totem::Result<Floors> parse_floors(std::string_view text);

void add_tally(Tally& sum, const Tally& more);
// One for each property.
[[nodiscard]] std::vector<std::string> share_lines(const Tally& tally);
// One for each command that was drawn.
[[nodiscard]] std::vector<std::string> command_lines(const CommandCounts& commands);
// One sentence for each floor that was missed, and for each prediction that too many seeds missed.
[[nodiscard]] std::vector<std::string> shortfalls(const Tally& tally, const Floors& floors,
                                                  const CommandCounts& commands = {});

}  // namespace sim
