// Ground truth about the networks: what each path really does to frames. No node knows this.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "sim/model/nodes.h"

namespace sim {

// Bit i stands for network i.
using NetworkMask = std::uint32_t;

// Within these limits a path counts as working.
inline constexpr std::int32_t kLightLossPerMille = 10;
inline constexpr std::chrono::milliseconds kSkewMax{2};

// Of one direction of a path, from good to bad.
enum class PathCondition : std::uint8_t {
    kClean,      // loses nothing, and adds at most kSkewMax of delay
    kLightLoss,  // the same, but loses up to kLightLossPerMille
    kImpaired,   // loses, delays or damages more, has a small MTU, or drops multicast
    kDead,       // nothing passes, and no node is told
    kDetached,   // one end's interface is down, or its configuration lacks the network
};

// One direction of a path. Nodes are indices.
struct Direction {
    std::uint32_t network = 0;
    std::uint32_t from = 0;
    std::uint32_t to = 0;

    [[nodiscard]] Direction reversed() const noexcept { return {network, to, from}; }
};

// One value for each direction of each path.
template <typename T>
class PerDirection {
  public:
    PerDirection(std::uint32_t networks, std::uint32_t nodes)
        : nodes_(nodes), values_(std::size_t{networks} * nodes * nodes) {}

    T& operator[](Direction at) { return values_[place(at)]; }
    const T& operator[](Direction at) const { return values_[place(at)]; }

  private:
    [[nodiscard]] std::size_t place(Direction at) const {
        return (std::size_t{at.network} * nodes_ + at.from) * nodes_ + at.to;
    }

    std::uint32_t nodes_;
    std::vector<T> values_;
};

// Every direction between two different nodes.
[[nodiscard]] std::vector<Direction> all_directions(std::uint32_t networks, std::uint32_t nodes);

struct NetworkState {
    // All paths clean, all networks configured.
    NetworkState(std::uint32_t network_count, std::uint32_t node_count)
        : networks(network_count),
          nodes(node_count),
          paths(network_count, node_count),
          configured(node_count, (NetworkMask{1} << network_count) - 1) {}

    // The condition of the best network from one node to another.
    [[nodiscard]] PathCondition best(std::uint32_t from, std::uint32_t to) const;
    // Each pair of nodes has a working path in each direction.
    [[nodiscard]] bool every_pair_works() const;
    // One network works for all pairs.
    [[nodiscard]] bool some_network_works() const;

    std::uint32_t networks;
    std::uint32_t nodes;
    PerDirection<PathCondition> paths;
    std::vector<NetworkMask> configured;  // by node
};

[[nodiscard]] constexpr bool works(PathCondition condition) noexcept {
    return condition <= PathCondition::kLightLoss;
}

}  // namespace sim
