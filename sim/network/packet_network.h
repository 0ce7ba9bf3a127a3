// The networks between the nodes: what becomes of each datagram.
//
// Per network and directed pair: latency, loss, duplication, reordering, corruption, cuts; per
// sender: the speed of its interface with a queue that drops at its tail. Faults of a schedule
// switch on and off; the network decides by the meaning of a frame (pair, kind, how-many-th of its
// kind), see random.h.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "sim/model/graph.h"
#include "sim/model/latency.h"
#include "sim/model/network_state.h"
#include "sim/model/options.h"
#include "sim/network/link_model.h"
#include "sim/network/neighbours.h"
#include "totem/core/codec.h"
#include "totem/core/types.h"

namespace sim {

using totem::Instant;

struct Fault;

// IPv4 and UDP.
inline constexpr std::size_t kPacketHeaderBytes = 28;

class PacketNetwork {
  public:
    // The copies of one datagram that arrive, each after its delay.
    struct Copy {
        Duration delay{};
        bool corrupt = false;
        bool replayed = false;  // so late that only an old recording looks like it
        std::uint64_t noise = 0;
    };
    struct Fate {
        std::array<Copy, 3> copies{};
        std::uint32_t count = 0;
    };

    struct Frame {
        totem::FrameType kind{};  // or kLinkFrame
        std::size_t bytes = 0;
        bool for_all = false;
        std::uint64_t number = 0;  // the same for all receivers of one datagram
    };

    explicit PacketNetwork(const Options& options);

    [[nodiscard]] Fate send(Instant now, Direction path, const Frame& frame);

    // Frames pass `model` too, which must outlive the network, and hosts need ARP.
    void set_model(LinkModel& model) {
        model_ = &model;
        neighbours_.emplace(seed_, networks_, nodes_);
    }

    void begin(const Fault& fault);
    void end(const Fault& fault);
    // Ends every fault, the permanent loss included; from now on only `core` is connected.
    void heal(NodeMask core);

    // Whoever is connected with a third, both ways, is connected with each other.
    [[nodiscard]] bool transitive() const;
    // Neither a kind of frame nor most frames are kept from anybody, and a commit token can go
    // round in its time. Unless all nodes relay, the graph is also transitive and symmetric.
    [[nodiscard]] bool carries_rings() const;
    // Frames pass from `from` to `to` on some network at this time, loss aside.
    [[nodiscard]] bool connected(std::uint32_t from, std::uint32_t to) const;

    [[nodiscard]] bool passes(Direction path) const;
    // The node's interface is up, and its configuration has the network.
    [[nodiscard]] bool attached(std::uint32_t node, std::uint32_t network) const;

    [[nodiscard]] Graph graph() const;

    [[nodiscard]] bool interface_up(std::uint32_t node, std::uint32_t network) const {
        return interfaces_[network * nodes_ + node].downs == 0;
    }
    // Never empty: a reload that would remove a node's last network is refused.
    [[nodiscard]] NetworkMask configured(std::uint32_t node) const { return configured_[node]; }
    [[nodiscard]] NetworkState state() const;

  private:
    static constexpr std::size_t kRingFrameKinds = 6;
    static constexpr std::size_t kFrameKinds = kRingFrameKinds + 1;

    struct Pair {
        std::int32_t cuts = 0;
        std::int32_t multicast_cuts = 0;
        std::vector<std::uint32_t> mtus;
        std::int32_t loss_per_mille = 0;
        std::int32_t duplicate_per_mille = 0;
        std::int32_t reorder_per_mille = 0;
        std::int32_t corrupt_per_mille = 0;
        std::int32_t replay_per_mille = 0;
        Duration duplicate_delay{};
        Duration reorder_delay{};
        Duration replay_delay{};
        Duration added{};
        std::array<std::uint32_t, kFrameKinds> drop_next{};
        std::array<std::uint32_t, kFrameKinds> sent{};
        Instant last_arrival{};  // frames of a pair keep their order unless reordering is on
    };
    struct Interface {
        std::uint32_t bytes_per_ms = 0;  // 0: no limit
        std::uint32_t queue_bytes = 0;
        Instant free_at{};
        std::uint64_t line_bandwidth = 0;  // bit/s; 0: the line is not slow
        Duration line_queue{};
        LinkModel::Queue line_out, line_in;
        std::int32_t downs = 0;
        std::int32_t removals = 0;
    };

    // Some frames never pass, most are lost, or they are too late for a commit token.
    [[nodiscard]] bool hinders_rings(const Pair& link) const;
    [[nodiscard]] PathCondition condition(Direction path) const;
    // Whether `holds` is true of each (from, to); ends with the first of which it is not.
    template <typename Holds>
    [[nodiscard]] bool every_pair(const Holds& holds) const {
        for (std::uint32_t place = 0; place < nodes_ * nodes_; ++place) {
            if (!holds(place / nodes_, place % nodes_)) {
                return false;
            }
        }
        return true;
    }
    // Adds a fault to the paths and interfaces that it hits, or takes it away.
    struct Change;
    void reload(std::uint32_t node);
    // False: the interface's queue is full and the frame is gone.
    bool queue(Instant now, Direction path, std::size_t bytes, Duration& delay);
    bool pass_lines(Instant now, Direction path, const LinkModel::Frame& frame, Duration& delay);
    bool pass_model(Instant now, Direction path, const LinkModel::Frame& frame, Duration& delay);
    Duration travel(Instant now, Pair& link, std::uint64_t key, Duration delay);

    std::uint64_t seed_;
    std::uint32_t nodes_;
    std::uint32_t networks_;
    bool multicast_;
    bool relays_;                     // every node runs the link layer
    std::int32_t token_changes_ = 0;  // that last now
    Latency latency_;
    std::uint32_t loss_per_mille_;
    Duration commit_;
    NodeMask core_;
    LinkModel* model_ = nullptr;
    std::optional<Neighbours> neighbours_;
    PerDirection<Pair> pairs_;
    std::vector<Interface> interfaces_;  // by network, then by node
    std::vector<NetworkMask> configured_;
};

}  // namespace sim
