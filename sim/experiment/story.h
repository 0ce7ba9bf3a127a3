// Stories: experiments that a seed draws for a comparison with corosync and pmxcfs. The cluster is
// as Proxmox VE sets it up, and has one to three troubles that last or repeat for minutes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "sim/experiment/experiment.h"

namespace sim {

inline constexpr std::uint32_t kStoryNodesMax = 8;

// Without `nodes`, the seed draws their number too.
[[nodiscard]] Experiment draw_story(std::uint64_t seed, std::optional<std::uint32_t> nodes = {});
// Tries fewer troubles and a shorter run, and keeps each change after which it still `fails`.
[[nodiscard]] Experiment shrink_story(Experiment story,
                                      const std::function<bool(const Experiment&)>& fails);
// A drawn or shrunk story as a scenario file.
[[nodiscard]] std::string story_text(const Experiment& story);

}  // namespace sim
