// Datagrams on their way: the packet network decides, this keeps the bytes until they arrive.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/network/event_queue.h"
#include "sim/network/knet_ports.h"
#include "sim/network/packet_network.h"
#include "totem/core/effects.h"
#include "totem/core/frame.h"

namespace sim {

struct Packet {
    totem::FrameRef frame;
    Instant sent_at{};
    std::uint8_t from = 0;
    totem::LinkId link{};
    bool ignorable = false;  // damaged, or sealed for another node: must be rejected without effect
    bool replayed = false;
    bool sealed_only = false;  // the ring is not to see it
    bool token = false;        // the regular token
    bool link_frame = false;   // of the link layer
    bool ping = false;         // or another packet of knet that carries no frame
};

class Wire {
  public:
    // Both must outlive the wire.
    Wire(const Options& options, EventQueue& queue);

    // On knet a node's daemon has a port, with deadlines of its own. Otherwise these do nothing.
    void open_port(Instant now, std::uint32_t node, std::uint32_t life);
    void close_port(std::uint32_t node);
    void wake_port(Instant now, std::uint32_t node);
    // Makes a packet that `node` has read the frame that it completes. False: there is none.
    [[nodiscard]] bool unwrap(Instant now, std::uint32_t node, Packet& packet);

    // Sends on the datagram's network to one node or to all others; never to `from` itself. `kind`
    // is what the frame is inside of its seal, when it has one.
    void transmit(Instant now, std::uint32_t from, totem::FrameType kind,
                  const totem::Datagram& datagram);
    // Hands a datagram of a node to itself, untouched by the network.
    void loop_back(Instant now, std::uint32_t node, const totem::Datagram& datagram);

    // The packet of an arrival event.
    [[nodiscard]] Packet take(std::uint32_t slot);

    [[nodiscard]] PacketNetwork& network() noexcept { return network_; }
    [[nodiscard]] const PacketNetwork& network() const noexcept { return network_; }
    [[nodiscard]] std::uint64_t sent() const noexcept { return sent_; }

  private:
    struct Outgoing {
        totem::FrameType kind{};
        totem::LinkId link{};
        bool to_one = false;
        totem::FrameRef frame;
        std::uint64_t number = 0;
        bool ping = false;
    };
    void transmit_packet(Instant now, std::uint32_t from, std::optional<totem::FrameType> kind,
                         const totem::Datagram& datagram);
    void drain_port(Instant now, std::uint32_t node);
    void transmit_to(Instant now, std::uint32_t from, std::uint32_t to, const Outgoing& out);
    void schedule(Instant at, std::uint32_t to, Packet packet);
    [[nodiscard]] Packet damage(const totem::FrameRef& frame, std::uint64_t noise);

    EventQueue* queue_;
    PacketNetwork network_;
    std::uint32_t nodes_;
    bool sealed_;
    std::optional<KnetPorts> knet_;
    totem::FramePool pool_;  // before what refers to it
    std::vector<Packet> slots_;
    std::vector<std::uint32_t> free_;
    std::uint64_t sent_ = 0;
};

// A number for bytes, the same in every build.
[[nodiscard]] std::uint64_t hash_bytes(totem::Bytes bytes);

}  // namespace sim
