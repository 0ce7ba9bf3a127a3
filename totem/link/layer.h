// The link layer: it lies between the ring and 1 to 8 networks, and makes them look like one
// network that works as long as each pair of nodes has one working path. docs/link-layer.md has the
// protocol.
//
// Like every core it has no clock and no I/O. Each call appends to Effects; the owner passes the
// frames to the ring, sends the datagrams, and calls wake() at deadline().
//
// With one network the ring's frames pass unchanged. The layer's own frames then go only to nodes
// that are known to understand them, to measure the path and to find a small MTU.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/config.h"
#include "totem/link/fragments.h"
#include "totem/link/path.h"
#include "totem/link/peer.h"
#include "totem/link/prober.h"
#include "totem/link/router.h"
#include "totem/link/token_flow.h"

namespace totem::link {

struct Effects {
    std::vector<Datagram> datagrams;  // to send; each names its network
    std::vector<Received> frames;     // for the ring, in this order
    std::vector<PathChange> changes;
};

class Layer {
  public:
    // `pool` must outlive the layer.
    Layer(Instant now, const Config& config, FramePool& pool);
    ~Layer() = default;
    Layer(const Layer&) = delete;
    Layer& operator=(const Layer&) = delete;
    Layer(Layer&&) = delete;
    Layer& operator=(Layer&&) = delete;

    // Paths whose peer and network stay keep their state.
    void reconfigure(Instant now, const Config& config, Effects& out);
    void on_interface(Instant now, const LinkChange& change, Effects& out);
    // Whether all members of the present ring have announced that they run this layer.
    void set_members_capable(Instant now, bool capable);

    // A datagram of the ring. One to this node itself passes unchanged.
    void send(Instant now, const Datagram& datagram, Effects& out);
    // A frame from any network, or looped back.
    void receive(Instant now, const Received& received, Effects& out);
    void wake(Instant now, Effects& out);
    [[nodiscard]] std::optional<Instant> deadline() const;

    [[nodiscard]] bool any_interface_up() const;
    // Ascending by peer, then by network.
    [[nodiscard]] std::vector<PathStatus> paths() const;

  private:
    [[nodiscard]] Peer* find_peer(NodeId node);
    [[nodiscard]] bool monitors(const Peer& peer) const;
    void send_token(Instant now, const Datagram& datagram, Effects& out);
    void receive_ring_frame(Instant now, const Received& received, Effects& out);
    void watch_for_restart(Instant now, Bytes frame, Effects& out);
    void receive_token(Instant now, const Received& received, Effects& out);
    void receive_link_frame(Instant now, LinkFrameType type, const Received& received,
                            Effects& out);
    void suspect(Instant now);
    // Runs the peer's timers if `timers`, and sends it news.
    void update(Instant now, Peer& peer, bool timers, Effects& out);
    // After anything that may change routes or deadlines; fills in the changes from `first` on.
    void replan(Instant now, Effects& out, std::size_t first);
    void schedule(Instant now);

    Settings settings_;
    std::vector<Peer> peers_;      // ascending
    std::vector<NodeId> members_;  // of the last commit token that this node passed on; ascending
    bool members_capable_ = false;
    Prober prober_;
    Router router_;
    Reassembler reassembler_;
    TokenGate gate_;
    TokenRepeater repeater_;
    SentToken last_token_;
    Duration token_wait_{};
    std::optional<Instant> round_at_;  // absent: no peer is monitored
    std::optional<Instant> peers_at_;  // the earliest deadline of any peer
};

}  // namespace totem::link
