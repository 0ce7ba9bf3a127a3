// Lease: how long the grants that this node holds (totem/link/leases.h) carry its quorum.
//
// A member's votes count until its grant ends. The votes of this node, of the quorum device, and of
// members that give no grants always count.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "totem/core/invariant_table.h"
#include "totem/group/service.h"
#include "votequorum/core/ballot.h"

namespace votequorum {

class Lease {
  public:
    // `ballot` must outlive the lease.
    explicit Lease(const Ballot& ballot) : ballot_(&ballot) {}

    void set(std::span<const totem::link::Grant> grants);
    // Whether this node's record has kFlagBound.
    void set_bound(bool bound) noexcept { bound_ = bound; }
    [[nodiscard]] bool bound() const noexcept { return bound_; }
    // The bound members, if the ring would gain quorum only by their votes. It must wait then.
    [[nodiscard]] std::vector<totem::NodeId> awaited() const;

    // False if Ballot::decide(gain) would find a quorum that depends on grants which have ended.
    [[nodiscard]] bool covers(totem::Instant now, Ballot::Gain gain) const;
    // When the present quorum ends if no grant is renewed. Without quorum it is in the past, and it
    // is Instant::max() if quorum depends on no grant.
    [[nodiscard]] totem::Instant end() const;
    // The members whose grant is valid, and this node.
    [[nodiscard]] std::size_t supporters(totem::Instant now) const;
    [[nodiscard]] bool all_valid(totem::Instant now) const {
        return supporters(now) > grants_.size();
    }
    // Whether this node's own votes would make a ring of one quorate.
    [[nodiscard]] bool quorate_alone() const;
    // The quorum that `nodes` (ascending) would have alone, with the grants of each other.
    [[nodiscard]] totem::link::SideQuorum quorum_of(std::span<const totem::NodeId> nodes) const;

    // This node has sent its last barrier, so others may complete the ring of `members` without it
    // (Ballot::assume_completed()). Both must last until end_sync().
    void await_sync(std::span<const totem::NodeId> members, const Records& records) {
        sync_members_ = members;
        sync_records_ = &records;
    }
    void end_sync() { sync_records_ = nullptr; }

    // Evaluates the invariant, once the ballot has followed the grants in a synchronised ring.
    void check(totem::Instant now);
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const {
        return broken_.text();
    }

  private:
    [[nodiscard]] bool holds_at(totem::Instant when, const Ballot& ballot) const;

    const Ballot* ballot_;
    std::vector<totem::link::Grant> grants_;  // ascending by their end
    bool bound_ = false;
    std::span<const totem::NodeId> sync_members_;
    const Records* sync_records_ = nullptr;
    totem::BrokenInvariant broken_;
};

}  // namespace votequorum
