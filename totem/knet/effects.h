// What knet's core asks of its host, and what it may ask it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/codec.h"
#include "totem/core/effects.h"
#include "totem/knet/packet.h"

namespace totem::knet {

// Sends the packets [first, first + count) of Effects::packets. Several sends may share packets,
// which the host then encrypts only once.
struct Send {
    LinkId link{};
    NodeId to = kNoNode;  // kNoNode: to every peer
    std::size_t first = 0;
    std::size_t count = 1;
    std::optional<FrameType> carries;  // absent: a retransmission, or no frame of the ring
};

// For the log.
struct Event {
    enum class Kind : std::uint8_t {
        kLinkUp,
        kLinkDown,
        kLinksChanged,   // `value` links to the peer are up, and `link` is the best of them
        kLinkMtu,        // the payload of a packet has changed from `before` to `value`
        kBlackHole,      // the route has the MTU `before`, but only `value` passes
        kGlobalMtu,      // the payload of every packet is now `value`
        kTwoSenders,     // two running machines have the peer's id and address
        kUndecompressed  // a frame with the compression model `value` was dropped
    };
    Kind kind{};
    NodeId peer = kNoNode;
    LinkId link{};
    std::size_t value = 0;
    std::size_t before = 0;
};

// Collects over any number of calls, until the host has performed and cleared it.
struct Effects {
    std::vector<Packet> packets;
    std::vector<Send> sends;
    std::vector<Event> events;

    // The last frame and its packets. A copy of it for another node or link shares them.
    struct Framed {
        Datagram datagram;
        Send send;
    };
    std::optional<Framed> last;

    void clear() {
        packets.clear();
        sends.clear();
        events.clear();
        last.reset();
    }
};

// Questions without side effects.
class Host {
  public:
    Host() = default;
    Host(const Host&) = delete;
    Host& operator=(const Host&) = delete;
    Host(Host&&) = delete;
    Host& operator=(Host&&) = delete;
    virtual ~Host() = default;

    // The MTU of the local route to the peer.
    [[nodiscard]] virtual std::uint32_t route_mtu(NodeId peer, LinkId link) = 0;
    // With the configured model. Empty if that makes the frame no smaller.
    [[nodiscard]] virtual FrameRef compress(std::span<const std::byte> frame) = 0;
    // Empty for an unknown model, for damaged input, and for a result above kFrameBytesMax.
    [[nodiscard]] virtual FrameRef decompress(std::uint8_t model,
                                              std::span<const std::byte> frame) = 0;
};

}  // namespace totem::knet
