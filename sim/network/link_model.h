// LinkModel: latency, jitter, loss and bandwidth of each path, as an experiment describes them.
//
// A frame waits in its sender's interface, then in the path's bottleneck if it has one, and then
// travels. Both queues drop at their tail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "sim/model/network_state.h"
#include "totem/core/types.h"

namespace sim {

using totem::Instant;

inline constexpr std::uint32_t kAllLostPpm = 1'000'000;

class LinkModel {
  public:
    struct Path {
        Duration latency{};
        Duration jitter{};
        std::uint32_t loss_ppm = 0;
        std::uint64_t bandwidth = 0;   // bit/s; 0: no bottleneck
        std::uint64_t bottleneck = 0;  // paths with the same number share it
    };
    struct Frame {
        std::size_t bytes = 0;  // of the IP packet
        // Not 0: the same for all copies of one multicast, which passes each queue once.
        std::uint64_t multicast = 0;
        std::uint64_t key = 0;  // decides its loss and jitter
    };

    struct Queue {
        Instant free_at{};
        std::uint64_t multicast = 0;  // of the last frame
        bool dropped = false;         // likewise

        // When the frame has left; nothing if more than `longest` was waiting.
        std::optional<Instant> pass(Instant now, const Frame& frame, std::uint64_t bandwidth,
                                    Duration longest);
    };

    LinkModel(std::uint32_t networks, std::uint32_t nodes, std::uint64_t interface_bandwidth)
        : nodes_(nodes),
          interface_bandwidth_(interface_bandwidth),
          paths_(networks, nodes),
          interfaces_(std::size_t{networks} * nodes) {}

    // Frames that wait in queues stay there.
    void set_paths(PerDirection<Path> paths) { paths_ = std::move(paths); }
    [[nodiscard]] bool dead(Direction path) const { return paths_[path].loss_ppm >= kAllLostPpm; }
    // How long the frame takes; nothing if it is lost.
    [[nodiscard]] std::optional<Duration> carry(Instant now, Direction direction,
                                                const Frame& frame);

  private:
    std::uint32_t nodes_;
    std::uint64_t interface_bandwidth_;
    PerDirection<Path> paths_;
    std::vector<Queue> interfaces_;  // by network, then by node
    std::map<std::uint64_t, Queue> bottlenecks_;
};

}  // namespace sim
