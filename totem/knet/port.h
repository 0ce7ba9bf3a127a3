// Port: one node's end of knet. It turns the frames of the link layer into plain knet packets and
// back, and keeps up the pings and MTU probes that libknet expects of a peer.
// docs/internals/knet.md has the protocol.
//
// Like every core it has no clock and no I/O. The host encrypts what leaves, authenticates what
// arrives before it passes it in, and calls wake() at deadline().
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/effects.h"
#include "totem/knet/config.h"
#include "totem/knet/effects.h"
#include "totem/knet/peer.h"

namespace totem::knet {

class Port {
  public:
    // `pool` and `host` must outlive the port. The first pings are due at once.
    Port(const Config& config, FramePool& pool, Host& host);
    ~Port() = default;
    Port(const Port&) = delete;
    Port& operator=(const Port&) = delete;
    Port(Port&&) = delete;
    Port& operator=(Port&&) = delete;

    // Links whose peer and id stay keep their state. Pings are due at once.
    void reconfigure(const Config& config, Effects& out);
    void on_interface(const LinkChange& change);

    // A frame for one peer or for all, on its link. For one peer, that may be kLinkByPings.
    void send(Instant now, const Datagram& datagram, Effects& out);
    // The packets of a frame, for a host that sends them to an address of its own choice.
    [[nodiscard]] std::span<const Packet> pack(Instant now, const FrameRef& frame, Effects& out);

    struct Arrival {
        NodeId sender = kNoNode;  // as the packet claims; kNoNode: it is no packet of knet
        FrameRef frame;           // empty: the packet completes none for this node
    };
    // `source` is the node that has the packet's source address on `link`, or kNoNode. A packet
    // that names another sender changes nothing, and yields only a frame that it holds whole.
    [[nodiscard]] Arrival receive(Instant now, LinkId link, NodeId source, FrameRef packet,
                                  Effects& out);

    void wake(Instant now, Effects& out);
    [[nodiscard]] Instant deadline() const noexcept { return deadline_; }

    [[nodiscard]] const Config& config() const noexcept { return shared_.config; }
    // Ascending.
    [[nodiscard]] std::span<const Peer> peers() const noexcept { return peers_; }
    void clear_counters();

  private:
    [[nodiscard]] Peer* find_peer(NodeId node);
    [[nodiscard]] std::optional<std::size_t> index_of(LinkId link) const;
    [[nodiscard]] Send frame_once(Instant now, const Datagram& datagram, Effects& out);
    [[nodiscard]] Send fragment(FrameRef frame, bool broadcast, Effects& out);
    void take_number(Instant now, Effects& out);
    [[nodiscard]] FrameRef expand(const Data& data, FrameRef frame, NodeId sender, Effects& out);
    void follow_mtus(Effects& out);

    Shared shared_;
    std::vector<Peer> peers_;
    std::vector<Instant> next_pings_;  // parallel to config.links
    std::size_t piece_ = 0;            // the largest fragment, which fits every link
    Instant deadline_{};
};

}  // namespace totem::knet
