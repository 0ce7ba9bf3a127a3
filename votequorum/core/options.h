// What votequorum is told by the configuration (config.md 6), with defaults applied by
// totem/config.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "totem/core/types.h"
#include "votequorum/core/tie_breaker.h"

namespace votequorum {

struct DeviceOptions {
    std::uint32_t votes = 0;
    // So long it may say nothing before its vote is gone; and so long after a change of the ring.
    std::chrono::milliseconds timeout{10000};
    std::chrono::milliseconds sync_timeout{30000};
};

struct Options {
    totem::NodeId self = totem::kNoNode;
    std::uint32_t votes = 1;           // of this node
    std::uint32_t expected_votes = 1;  // of the whole cluster, its quorum device included
    bool two_node = false;
    // Absent: on exactly when two_node is.
    std::optional<bool> wait_for_all{};
    // The configured node list. A member that is not in it adds no votes (properties.md Q7). Empty:
    // there is no list, everybody counts.
    std::vector<totem::NodeId> listed{};
    TieBreaker tie_breaker{};
    // last_man_standing: so long after the last change, the votes that are left are all that are
    // expected. Absent: off.
    std::optional<std::chrono::milliseconds> last_man_standing{};
    // When a node leaves in order, the votes that stay are all that are expected, but not fewer
    // than `expected_votes`.
    bool allow_downscale = false;
    // Absent: none is configured. One that registers all the same has no vote.
    std::optional<DeviceOptions> device{};
    // The votes that the node list gives each node.
    std::map<totem::NodeId, std::uint32_t> listed_votes{};

    // The votes of the listed nodes and their device. 0 without a list.
    [[nodiscard]] std::uint32_t listed_total() const {
        std::uint32_t total = device && !listed_votes.empty() ? device->votes : 0;
        for (const auto& [node, listed_with] : listed_votes) {
            total += listed_with;
        }
        return total;
    }
    [[nodiscard]] bool waits_for_all() const { return wait_for_all.value_or(two_node); }
    // Quorum always takes a majority of all nodes' votes.
    [[nodiscard]] bool plain_majority() const {
        return !either_of_two() && !tie_breaker.on() && !last_man_standing && !allow_downscale &&
               !device;
    }
    // Whether two_node can apply. Not in a larger cluster that has come down to two votes, and not
    // beside a tie-breaker: a node decides then, not who fences first.
    [[nodiscard]] bool either_of_two() const {
        return two_node && expected_votes <= 2 && !tie_breaker.on();
    }
};

}  // namespace votequorum
