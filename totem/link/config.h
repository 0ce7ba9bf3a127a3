// The link layer's configuration, and the timers that follow from it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "totem/core/types.h"

namespace totem::link {

inline constexpr std::size_t kNetworksMax = 8;

struct Network {
    LinkId id{};
    // The local interface is up. Read when the network is new; LinkChange updates it later.
    bool up = true;
    // IP and UDP headers plus the seal. Frame size plus overhead is the packet size.
    std::size_t overhead = 28;
    // Among equally healthy paths to a peer, only those with the highest priority are used.
    std::uint8_t priority = 1;
    // The size of a full probe, where knet fragments larger frames. 0: Config::frame_max.
    std::size_t probe_max = 0;
};

struct Config {
    NodeId self = kNoNode;
    std::vector<Network> networks;  // 1 to kNetworksMax, ascending by id
    std::vector<NodeId> nodes;      // the node list, with or without this node
    // A frame for all nodes is one multicast or broadcast datagram (udp), not one per node (udpu).
    bool multicast = false;
    std::chrono::milliseconds token{3000};  // the ring's token timeout
    // Fast exclusion: `token` as the file has it, without the share per node. 0: off.
    std::chrono::milliseconds detection{0};
    bool detection_explicit = false;  // the file asks for it, so it stays under clients that fence
    std::size_t frame_max = 1472;     // the largest data frame that the ring sends
    // The transport is knet. It fragments large frames, and a peer may choose its links by pings.
    bool knet = false;
    bool on_all_best = false;  // a frame goes over all of the best paths, not over each in turn
    // Random and not 0. Tells this run of the node from its earlier ones; it cannot be
    // reconfigured.
    std::uint64_t incarnation = 1;

    [[nodiscard]] bool redundant() const noexcept { return networks.size() > 1; }
    // Without knet, only this layer can run on several networks.
    [[nodiscard]] bool implies_layer() const noexcept { return redundant() && !knet; }
    [[nodiscard]] std::optional<std::size_t> index_of(LinkId link) const {
        const auto found = std::ranges::find(networks, link, &Network::id);
        if (found == networks.end()) {
            return std::nullopt;
        }
        return static_cast<std::size_t>(found - networks.begin());
    }
};

// Chosen so that both ends report a dead path within half of the token timeout.
struct Timing {
    Duration interval;     // between heartbeat rounds
    Duration fast;         // the same while a path is in doubt; also the minimum between rounds
    Duration fault_after;  // a path that misses every round for this long is faulty
    Duration silence;      // a peer that is not heard on any network for this long is silent
    Duration settle;       // a new state is reported this late, so that both directions come as one
    Duration contact;      // two-way contact with a peer has lapsed after this long
    Duration unit;         // of ages in heartbeats; at least `interval`
    Duration recent;       // direct contact that is older needs a relay

    // An older echo is late: 3.5 of the 4.5 units of `recent`.
    [[nodiscard]] Duration late() const { return recent * 7 / 9; }

    [[nodiscard]] static Timing of(const Config& config) {
        using std::chrono::milliseconds;
        const auto nodes = static_cast<Duration::rep>(config.nodes.size());
        const bool detects = config.detection.count() != 0;
        const Duration contact = detects ? config.detection : config.token;
        const auto share = [contact](int parts) {
            return std::clamp<Duration>(contact / parts, milliseconds{5}, milliseconds{1000});
        };
        // A stall of 0.8 timeouts and three intervals around it must stay below the timeout.
        const Duration unit = share(detects ? 20 : 10);
        const Duration scaled = milliseconds{std::max<Duration::rep>(100, 10 * nodes)};
        const Duration interval = config.redundant() ? std::min(unit, scaled) : unit;
        const Duration fast = std::min(share(10), scaled) / 5;
        return {.interval = interval,
                .fast = fast,
                .fault_after = std::max<Duration>(interval * 3 / 2, milliseconds{80}),
                .silence = share(10) * 7 / 2,
                .settle = interval + fast,
                .contact = contact,
                .unit = unit,
                .recent = unit * 9 / 2};
    }
};

// The configuration in force. A `network` argument is an index into config.networks.
struct Settings {
    Config config;
    Timing timing{};
};

}  // namespace totem::link
