#include "sim/network/link_model.h"

#include <algorithm>
#include <chrono>

#include "sim/model/latency.h"
#include "sim/model/random.h"

namespace sim {

namespace {

// Ethernet's preamble, header, checksum and gap.
constexpr std::size_t kEthernetBytes = 38;
constexpr std::size_t kFullPacketBytes = 1500;
// Linux's default txqueuelen.
constexpr std::size_t kInterfacePackets = 1000;
// A bottleneck holds this much traffic, and never fewer packets than that.
constexpr std::chrono::milliseconds kBottleneckDelay{100};
constexpr std::size_t kBottleneckPackets = 16;

Duration sending_time(std::size_t bytes, std::uint64_t bandwidth) {
    return std::chrono::nanoseconds{bytes * 8 * 1'000'000'000 / bandwidth};
}

}  // namespace

std::optional<Instant> LinkModel::Queue::pass(Instant now, const Frame& frame,
                                              std::uint64_t bandwidth, Duration longest) {
    if (frame.multicast == 0 || frame.multicast != multicast) {
        multicast = frame.multicast;
        free_at = std::max(free_at, now);
        dropped = free_at - now > longest;
        free_at += dropped ? Duration{} : sending_time(frame.bytes + kEthernetBytes, bandwidth);
    }
    return dropped ? std::nullopt : std::optional(free_at);
}

std::optional<Duration> LinkModel::carry(Instant now, Direction direction, const Frame& frame) {
    const Path& path = paths_[direction];
    auto left = interfaces_[direction.network * nodes_ + direction.from].pass(
        now, frame, interface_bandwidth_,
        sending_time(kInterfacePackets * kFullPacketBytes, interface_bandwidth_));
    if (left && path.bandwidth != 0) {
        const Duration longest = std::max<Duration>(
            kBottleneckDelay, sending_time(kBottleneckPackets * kFullPacketBytes, path.bandwidth));
        left = bottlenecks_[path.bottleneck].pass(*left, frame, path.bandwidth, longest);
    }
    if (!left || below(draw(frame.key, Purpose::kLoss, 1), kAllLostPpm) < path.loss_ppm) {
        return std::nullopt;
    }
    const Latency latency{path.latency, path.jitter, Tail::kExponential};
    return *left - now + sample(latency, draw(frame.key, Purpose::kLatency, 1));
}

}  // namespace sim
