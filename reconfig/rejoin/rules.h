// The rules by which a node compares its corosync.conf with the others': whose file it takes, whose
// ring it may merge with, and which differences need an administrator.
//
// docs/internals/config-sync.md states them, and tests/reconfig/explorer searches them.
#pragma once

#include <optional>
#include <vector>

#include "reconfig/rejoin/own_file.h"
#include "reconfig/rejoin/peers.h"
#include "reconfig/rejoin/setup.h"

namespace reconfig::rejoin {

class Rules {
  public:
    // All must outlive this.
    Rules(Instant now, const Setup& setup, const OwnFile& file, const Peers& peers);

    // Whether the rings of this node and of `peer` may merge. Each must list the other's members,
    // or they would never agree on a membership. Other nodes or votes must not come in by an
    // unconfirmed edit, which cfsd would then spread, nor from a second ring with a majority.
    // If one member of the peer's ring refuses this node, it refuses all of them in return: a ring
    // that only some of its members keep apart from another would never stop gathering.
    [[nodiscard]] Refusal refusal(const Peer& peer) const;
    // Whether this node admits no new member, and gains no quorum. `newer` is what has come of
    // newer_file().
    [[nodiscard]] bool stays_out(const std::optional<Notice>& newer, bool met_others) const;

    // The file that this node is to take (kFetching), or word that it was removed (kRemoved).
    // `avoid` is a donor that has failed.
    [[nodiscard]] std::optional<Notice> newer_file(const std::optional<Endpoint>& avoid) const;
    // A node of release 94bb336 with a higher version (kNoDonor). Like corosync, it would make this
    // node stop when they first meet.
    [[nodiscard]] std::optional<Notice> newer_in_old_release() const;
    // A difference that neither node can settle: kRival or kDiffers.
    [[nodiscard]] std::optional<Notice> difference() const;

  private:
    struct Outsider {
        NodeId node = kNoNode;
        const Standing* standing = nullptr;
    };

    void keep_outsiders_apart();
    [[nodiscard]] static bool in_ring_of(const Peer& peer, const std::vector<Outsider>& some);
    [[nodiscard]] bool fits(const Standing& theirs) const;
    [[nodiscard]] bool is_rolling(const Standing& side, const Standing& other) const;
    // Whether a member of `ring` has the nodes and votes of `other`.
    [[nodiscard]] bool has_member_like(const Standing& ring, const Standing& other) const;
    // Whether its members have files with different nodes or votes.
    [[nodiscard]] bool is_mixed(const Standing& ring) const;
    [[nodiscard]] bool yields_to(const Peer& peer, const Standing& theirs) const;
    [[nodiscard]] bool waits_for(const Peer& peer) const;
    [[nodiscard]] bool removes_us(const Peer& peer) const;
    [[nodiscard]] bool differs(const Peer& peer) const;
    [[nodiscard]] bool offers_file(const Peer& peer) const;
    [[nodiscard]] Remedy remedy(NodeId node, const Standing& theirs, bool member) const;

    Instant now_;
    const Setup* setup_;
    const Standing* own_;
    const Origin* origin_;
    const Peers* peers_;
    bool in_use_;  // a ring with a majority runs this node's file
    std::vector<Outsider> unfit_;
    std::vector<Outsider> refusing_;
};

}  // namespace reconfig::rejoin
