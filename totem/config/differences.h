// How a new configuration differs from the one in use, and what each change takes to come into
// force.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "totem/config/reload.h"

namespace totem::config {

struct Difference {
    enum class Effect : std::uint8_t {
        kLive,
        kRestart,        // of the ring daemon
        kDeviceRestart,  // the reload takes it, but corosync-qdevice reads it only at its start
    };

    std::string subject;                // "totem.token", "node pve2: ring1_addr", "node pve3"
    std::optional<std::string> before;  // absent: it is added
    std::optional<std::string> after;   // absent: it is removed
    Effect effect = Effect::kLive;

    friend bool operator==(const Difference&, const Difference&) = default;
};

struct Comparison {
    std::vector<Difference> differences;  // by subject; totem.config_version is left out
    // Why running nodes would refuse the whole reload. Every difference then needs a restart.
    std::vector<std::string> refusals;
};

// `wanted` has passed examine() with these facts and options. `members` are the running nodes.
[[nodiscard]] Comparison compare_configs(const RunningConfig& running, const ClusterConfig& wanted,
                                         const HostFacts& facts, const ResolveOptions& options,
                                         std::span<const NodeId> members);

// Its name, or else its first address.
[[nodiscard]] std::string node_label(const NodeConfig& node);

}  // namespace totem::config
