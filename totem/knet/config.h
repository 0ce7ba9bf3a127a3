// The configuration of knet's core, and the sizes that follow from it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "totem/core/types.h"

namespace totem::knet {

inline constexpr std::size_t kFrameBytesMax = 65536;

// An MTU is the size of a whole IP packet. The least one is assumed to pass every path.
inline constexpr std::uint32_t kMtuMin = 576;
inline constexpr std::uint32_t kMtuMax = 65535;
// Until a search has ended. The kernel fragments such a packet where the route is narrower.
inline constexpr std::uint32_t kMtuAssumed = 1280;

// What the cipher and the hash add to a packet. All is 0 in clear text.
struct Protection {
    std::size_t block = 0;  // of the cipher, and so the size of the IV
    std::size_t hash = 0;

    friend bool operator==(const Protection&, const Protection&) = default;
};

enum class LinkMode : std::uint8_t { kPassive, kActive, kRoundRobin };

struct LinkConfig {
    LinkId id{};
    bool ipv6 = false;
    std::uint8_t priority = 1;
    std::uint8_t pong_count = 2;  // a link comes up with one answer more than this
    Duration ping_interval = std::chrono::milliseconds{750};
    Duration ping_timeout = std::chrono::milliseconds{1500};
    std::uint32_t ping_precision = 2048;  // how many samples the mean latency has

    // The bytes that a packet of this link gains at least on its way to the wire.
    [[nodiscard]] std::size_t overhead(const Protection& protection) const noexcept {
        const std::size_t least_padding = protection.block != 0 ? 1 : 0;
        return (ipv6 ? 48 : 28) + protection.block + least_padding + protection.hash;
    }
    // The largest plain packet that fits `mtu`, which is at least kMtuMin.
    [[nodiscard]] std::size_t capacity(std::uint32_t mtu,
                                       const Protection& protection) const noexcept {
        const std::size_t room = mtu - overhead(protection);
        return protection.block != 0 ? room - (room + 1) % protection.block : room;
    }
};

struct Config {
    NodeId self = kNoNode;          // like all node ids, below 65536
    std::vector<NodeId> nodes;      // the node list, with or without this node
    std::vector<LinkConfig> links;  // ascending by id
    LinkMode mode = LinkMode::kPassive;
    Duration mtu_interval = std::chrono::seconds{30};  // between two searches on a link
    std::uint32_t mtu = 0;                             // 0: discovered
    Protection protection;
    std::uint8_t compression = 0;             // the model's number on the wire; 0: none
    std::size_t compression_threshold = 100;  // only larger frames are compressed
    // Random. It tells this run of the node from others, and gives its frames their first number.
    std::uint64_t incarnation = 1;

    // The place of links[index] in the order of choice: 1 for the last. Only in the passive mode
    // do links differ, by their priority and then by their id.
    [[nodiscard]] std::uint8_t precedence(std::size_t index) const noexcept {
        std::uint8_t place = 1;
        for (std::size_t other = 0; other < links.size() && mode == LinkMode::kPassive; ++other) {
            const int lead = links[index].priority - links[other].priority;
            if (lead > 0 || (lead == 0 && index < other)) {
                ++place;
            }
        }
        return place;
    }
};

}  // namespace totem::knet
