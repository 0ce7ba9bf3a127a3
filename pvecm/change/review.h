// What a new corosync.conf would do to the running cluster, and whether the nodes took it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/config_change.h"
#include "totem/config/differences.h"

namespace pvecm {

struct ConfigReview {
    std::vector<totem::config::Problem> problems;
    std::vector<totem::config::Warning> warnings;
    bool compared = false;  // false: there are problems, or no usable file to compare with
    totem::config::Comparison comparison;
    std::string device_note{};  // that the file's quorum device is paused, and why

    [[nodiscard]] bool needs_restart() const;  // of the ring daemon
    [[nodiscard]] bool needs_device_restart() const;
};

// Compares `text` with the configuration that this node runs.
[[nodiscard]] ConfigReview review_config(Context& context, const std::string& text,
                                         const std::string& file_name);
// The same for a restart of all nodes.
[[nodiscard]] ConfigReview review_for_restart(Context& context, const std::string& text,
                                              const std::string& file_name);

struct NodeUptake {
    enum class State : std::uint8_t { kApplied, kNotApplied, kOffline };
    std::string name;
    std::uint32_t id = 0;
    State state = State::kOffline;
    std::uint64_t version = 0;  // that it runs with; 0 if it is offline
};

// The nodes of `written`, and what they run now.
[[nodiscard]] std::vector<NodeUptake> uptake_of(Context& context, const WrittenConfig& written);
[[nodiscard]] bool all_members_applied(const std::vector<NodeUptake>& nodes);

// The nodes of a file, with their ids and addresses; none if this node cannot resolve it.
[[nodiscard]] std::vector<totem::config::ResolvedNode> nodes_of(Context& context,
                                                                const std::string& text);
[[nodiscard]] std::string label_of(const totem::config::ResolvedNode& node);
[[nodiscard]] bool is_member(const View& view, totem::NodeId node);

}  // namespace pvecm
