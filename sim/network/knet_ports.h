// KnetPorts: knet's core on every running node, between its frames and the wire.
//
// Nothing is encrypted or compressed, but packets count with their encrypted size. A member that
// is a corosync uses the core only for the packets, and chooses its links by a model of libknet.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "sim/model/options.h"
#include "sim/model/profile.h"
#include "sim/network/event_queue.h"
#include "sim/network/libknet_links.h"
#include "sim/network/packet_network.h"
#include "totem/knet/port.h"

namespace sim {

class KnetPorts final : private totem::knet::Host {
  public:
    // A packet that is ready for the wire.
    struct Outgoing {
        std::optional<totem::FrameType> kind;  // of its frame; absent: a ping or an MTU probe
        totem::Datagram datagram;
    };

    // All must outlive this. `options` are on knet.
    KnetPorts(const Options& options, const PacketNetwork& network, EventQueue& queue);

    void start(Instant now, std::uint32_t node, std::uint32_t life);
    void stop(std::uint32_t node);
    // For an event of the kind kKnet.
    void wake(Instant now, std::uint32_t node);
    void send(Instant now, std::uint32_t node, totem::FrameType kind,
              const totem::Datagram& datagram);
    // The frame that the packet completes, if any. `path.to` is the node that gets it.
    [[nodiscard]] totem::FrameRef receive(Instant now, Direction path, totem::Bytes packet);

    // What the calls above have produced. The caller clears it.
    [[nodiscard]] std::vector<Outgoing>& outgoing() noexcept { return outgoing_; }
    // Of a packet with so many plain bytes, in UDP.
    [[nodiscard]] std::size_t wire_bytes(std::size_t plain) const;

  private:
    struct End {
        std::unique_ptr<totem::knet::Port> port;  // null: the node is down
        std::uint32_t life = 0;
        std::optional<Instant> armed;
    };

    [[nodiscard]] std::uint32_t route_mtu(totem::NodeId /*peer*/, totem::LinkId /*link*/) override {
        return 1500;
    }
    [[nodiscard]] totem::FrameRef compress(totem::Bytes /*frame*/) override { return {}; }
    [[nodiscard]] totem::FrameRef decompress(std::uint8_t /*model*/,
                                             totem::Bytes /*frame*/) override {
        return {};
    }

    [[nodiscard]] bool is_corosync(std::uint32_t node) const {
        return !runs_totemd(*options_, node, ends_[node].life);
    }
    void ping_like_libknet(Instant now, Direction path, totem::Bytes packet);
    void collect(Instant now, std::uint32_t node, std::optional<totem::FrameType> kind);

    const Options* options_;
    const totem::knet::Config* config_;
    const PacketNetwork* network_;
    EventQueue* queue_;
    LibknetLinks libknet_;
    totem::FramePool pool_;  // before what refers to it
    totem::knet::Effects effects_;
    std::vector<End> ends_;
    std::vector<Outgoing> outgoing_;
};

}  // namespace sim
