// Draws the networks of a run, and the faults that name one of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sim/model/knet_options.h"
#include "sim/model/options.h"
#include "sim/model/schedule.h"
#include "totem/core/result.h"

namespace sim {

// How many networks a profile has unless the user says.
[[nodiscard]] std::uint32_t default_networks(std::string_view profile);
// Fails if a run with these options cannot have `count` networks.
[[nodiscard]] totem::Result<void> check_networks(const Options& options, std::uint32_t count);
// Gives the run `count` networks, a transport, and the nodes that run the link layer.
// Without a `transport`, each is drawn equally often where all can run.
void draw_networks(Options& options, std::uint32_t count,
                   std::optional<Transport> transport = std::nullopt);
// Adds to the schedule of a run with several networks.
void draw_network_faults(const Options& options, Schedule& schedule);

}  // namespace sim
