// Riders: small multicast frames travel behind the token, and each member passes on those that have
// not been round yet (Guerraoui et al., "Throughput Optimal Total Order Broadcast for Cluster
// Environments", 2010). Over unicast, that saves a datagram to every member for each frame.
//
// A rider needs up to a rotation to arrive. So frames ride only where that is short, and only when
// several members send: a lone message goes straight to all.
//
// Only the carriage changes. The ring gets a token's riders as ordinary frames just before the
// token, and requests lost ones like any other.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/config.h"
#include "totem/link/relay.h"
#include "totem/link/rider_codec.h"
#include "totem/link/router.h"
#include "totem/link/token_flow.h"

namespace totem::link {

class Riders {
  public:
    // All must outlive this.
    Riders(const Settings& settings, Router& router, Relay& relay, FramePool& pool)
        : settings_(&settings), router_(&router), relay_(&relay), pool_(&pool) {}

    // Every member of `ring` reads riders. Frames of no other ring ride.
    void allow(const RingId& ring) noexcept { allowed_ = ring; }
    // After any change of the node list or the members (ascending).
    void plan(std::span<const NodeId> members);

    // The riders of a token that this node has not had yet. Valid until the next call.
    [[nodiscard]] std::span<const Rider> unload(const FrameRef& frame, const OrfToken& token);
    // Takes the new frames of a token visit, all or none, from the datagrams of one step of the
    // ring. Returns those that it took, which the owner must not send.
    [[nodiscard]] std::span<const Datagram> board(Instant now, std::span<const Datagram> step,
                                                  FindHeaders find_headers);
    // A token that leaves for the first time, with its riders. Any that no longer fit are
    // multicast.
    [[nodiscard]] Datagram load(Instant now, const Datagram& datagram, const OrfToken& token,
                                std::vector<Datagram>& out);

  private:
    void drop_arrived(const OrfToken& token, NodeId successor);
    void time_rotation(Instant now, const OrfToken& token);
    [[nodiscard]] bool fit(const OrfToken& token) const;
    [[nodiscard]] bool board_all(std::span<const Datagram> frames, const OrfToken& token,
                                 FindHeaders find_headers);

    const Settings* settings_;
    Router* router_;
    Relay* relay_;
    FramePool* pool_;
    RingId allowed_;
    bool outsiders_ = false;  // a listed node is no member
    Duration::rep members_ = 0;
    std::optional<Instant> multicast_at_;  // of this node's last new frame that did not ride
    SentToken sent_;
    Instant sent_at_{};
    bool busy_ = false;                    // `sent_` had new messages
    Duration slow_for_ = Duration::max();  // the sum of the slow rotations since the last fast one
    std::vector<Rider> aboard_;            // came with the token, or have boarded since
};

}  // namespace totem::link
