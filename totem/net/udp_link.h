// One network of the ring: UDP with multicast (udp) or with a datagram per peer (udpu).
//
// The link moves whole frames between the wire and the driver's loop and decides nothing else. It
// never blocks: what the kernel does not take now is dropped and counted, as the network would drop
// it, and the ring's retransmission repairs it. Datagrams of sources that are not in the node list
// are shown to LinkConfig::intercept and then dropped, unless a peer's address is to be learnt.
//
// What belongs to one sealed ring is opened and sealed here when a PacketSeal is given, so that the
// driver sees only authentic plain frames.
//
// Source: wire.md 1 and 4 (sockets, ports, who sends what where), totem.md 6.4 and 9 (row 21: data
// before the token), config.md 3 and 4 (options).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "totem/core/codec.h"
#include "totem/core/effects.h"
#include "totem/core/frame.h"
#include "totem/core/result.h"
#include "totem/core/types.h"
#include "totem/net/address.h"
#include "totem/net/link_stats.h"
#include "totem/net/offload_guard.h"
#include "totem/net/packet_seal.h"
#include "totem/net/peer_table.h"
#include "totem/net/ready_set.h"

namespace boost::asio {
class io_context;
}  // namespace boost::asio

namespace totem::net {

enum class Transport : std::uint8_t { kUdp, kUdpu };

// The packet format of another transport, which a link then carries in place of bare frames.
class Framing {
  public:
    Framing() = default;
    Framing(const Framing&) = delete;
    Framing& operator=(const Framing&) = delete;
    Framing(Framing&&) = delete;
    Framing& operator=(Framing&&) = delete;
    virtual ~Framing() = default;

    struct Source {
        LinkId link{};
        IpAddress address;
        std::uint16_t port = 0;  // the link's
        NodeId node = kNoNode;   // the peer at that address
    };
    struct Opened {
        NodeId sender = kNoNode;  // as the packet claims; kNoNode: it is refused
        FrameRef frame;           // empty: it completes none
    };
    [[nodiscard]] virtual Opened open(const Source& source,
                                      std::span<const std::byte> datagram) = 0;
    // Before the frames of a batch are handed over.
    virtual void on_batch_end() = 0;
};

struct LinkConfig {
    LinkId link{};
    Transport transport = Transport::kUdpu;
    NodeId self = kNoNode;
    IpAddress local;            // ring0_addr of this node (ringN_addr on link N)
    std::uint16_t port = 5405;  // mcastport; udp also uses port - 1
    std::vector<Peer> peers;    // the node list, with or without this node
    bool block_unlisted_ips = true;
    std::uint8_t dscp = 0;                      // of all that is sent
    std::chrono::milliseconds downcheck{1000};  // how often the interface is looked at
    // Called by the thread that does (its name).
    std::function<void()> on_thread_start = [] {};
    // How long a node is not believed after it introduced itself as another; who is another does so
    // again within less.
    std::chrono::milliseconds posing{10000};
    // Sees each datagram of another host first, listed or not. True: the link drops it.
    std::function<bool(const IpAddress& source, std::span<const std::byte> datagram)> intercept =
        [](const IpAddress&, std::span<const std::byte>) { return false; };

    // With one, `intercept` sees the frames that it yields. It must outlive the link.
    Framing* framing = nullptr;

    bool offload = true;  // totem.udp_offload; for receiving, only as the link opens
    const OffloadGuard* guard = nullptr;  // set by Networks; it decides for sending

    // udp only.
    IpAddress group;         // mcastaddr, of the family of `local`
    bool broadcast = false;  // IPv4: to 255.255.255.255 instead of the group
    std::uint8_t ttl = 1;
};

struct LinkError {
    std::string text;  // one line for the log
    int code = 0;      // errno
};

// What the link tells the driver. Called from the ready set or the io_context only, never from
// inside queue() or flush(). Every call of the link, close() included, is allowed from inside.
class LinkListener {
  public:
    LinkListener() = default;
    LinkListener(const LinkListener&) = delete;
    LinkListener& operator=(const LinkListener&) = delete;
    LinkListener(LinkListener&&) = delete;
    LinkListener& operator=(LinkListener&&) = delete;
    virtual ~LinkListener() = default;

    // One batch of frames from other nodes: everything else first, tokens and commit tokens last,
    // each kind in the order of arrival. They may be moved out of the span. Never empty.
    virtual void on_frames(std::span<Received> frames) = 0;
    // The interface of `local` lost or regained its address or its carrier, or was set down or up.
    // A link that is down still sends and receives what it can, and is up once a peer is heard.
    virtual void on_link_change(LinkId link, bool up) = 0;
    // A frame was dropped for the node that it names: one that is not in the node list, or
    // one that its sender is not: it introduced itself last (join, merge detect) as another node
    // than its address has there, perhaps as this one. At most once in kStrangerInterval for each
    // address of the list.
    virtual void on_stranger(NodeId node, const IpAddress& source) {
        static_cast<void>(node);
        static_cast<void>(source);
    }
    // News of the seal, before the frames of the same batch.
    virtual void on_seal_event(LinkId link, const SealEvent& event) {
        static_cast<void>(link);
        static_cast<void>(event);
    }
};

class UdpLink {
  public:
    // How often strangers are reported.
    static constexpr std::chrono::seconds kStrangerInterval{60};

    // All must outlive the link. It receives through `ready`, and hears of its interface in the
    // io_context.
    UdpLink(boost::asio::io_context& io, ReadySet& ready, FramePool& pool);
    ~UdpLink();
    UdpLink(const UdpLink&) = delete;
    UdpLink& operator=(const UdpLink&) = delete;
    UdpLink(UdpLink&&) = delete;
    UdpLink& operator=(UdpLink&&) = delete;

    // Opens the sockets and starts to receive. An interface that is down or has not got its address
    // yet is no error: up() is false and on_link_change() follows. Once per link.
    // With a `seal`, which must outlive the link, everything is sent sealed and only what it
    // accepts is handed over; the seal may serve several links and is given the node list by its
    // owner.
    using Opened = std::monostate;
    [[nodiscard]] Result<Opened, LinkError> open(const LinkConfig& config, LinkListener& listener,
                                                 PacketSeal* seal = nullptr);
    // Nothing is received, sent or reported any more; frames held are released. Idempotent.
    void close();

    // Takes one datagram of this link for the next flush(). A datagram to this node itself is a
    // mistake of the caller (it loops back in the driver) and is counted in no_address. One to a
    // peer whose address has not been learnt yet is dropped and not counted.
    void queue(const Datagram& datagram);
    // The same for a packet of a Framing, which carries a frame of that type or a part of one.
    void queue_packet(const Datagram& packet, std::optional<FrameType> carries);
    // Sends everything queued, in the order of queue(), normally with one system call. Also sends
    // this link's copy of the handshake replies to frames that came in on other links of the seal.
    void flush();
    // Sends `datagram` at once and without the seal, to the link's port at any address.
    void send_to(IpAddress address, std::span<const std::byte> datagram);

    // Hands over now what is readable now, as the ready set would: before a Wake is stepped. True:
    // it was as much as is taken at a time, so there may be more.
    bool receive_now();

    // A new node list, block_unlisted_ips and downcheck; the rest of `config` stays as it was.
    void reconfigure(const LinkConfig& config);

    // The configured or learnt address of a node on this link, this node included.
    [[nodiscard]] std::optional<IpAddress> address_of(NodeId node) const;
    // One element, or none for a node that is not a peer. Valid until the next node list.
    [[nodiscard]] std::span<const Destination> destination(NodeId peer) const;
    [[nodiscard]] bool up() const noexcept;
    [[nodiscard]] const LinkStats& stats() const noexcept;

  private:
    class Impl;
    std::shared_ptr<Impl> impl_;
};

}  // namespace totem::net
