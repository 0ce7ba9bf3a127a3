// Steadiness: whether contact with one peer lasts long enough between its breaks for a ring.
//
// It is a leaky bucket of two contact timeouts. A short break only delays the token, and adds its
// time to the peer's debt. One that may end the ring fills the bucket much faster. Contact empties
// a full bucket in 25 round trips, about what a ring needs to form and synchronise, but within two
// timeouts. So a near peer is steady again at once. But after a break that has ended the ring, the
// round trips are those of the farthest node, which sets the pace of the next ring.
//
// Breaks are measured by the times of contact, not by when news of it arrives. Gossip is rounded,
// so it can bring a slightly newer time in every round of a break.
#pragma once

#include <optional>

#include "totem/core/types.h"
#include "totem/link/config.h"

namespace totem::link {

class Steadiness {
  public:
    static constexpr int kGoneAfter = 10;  // contact timeouts of silence

    // It has become known that there was contact at `at`.
    void on_contact(Instant now, Instant at, const Timing& timing);
    void on_round_trip(Duration trip);
    // The present break is so long that corosync would lose its ring too.
    void on_ring_ended(Duration farthest) { ring_trip_ = farthest; }
    // The peer is to blame for the last `time` of the present break.
    void charge(Instant now, Duration time, const Timing& timing);

    // A longer silence is a break.
    [[nodiscard]] static Duration break_after(const Timing& timing) { return timing.unit * 5 / 2; }
    // The age of contact, less the last round trip. Absent until the peer has answered.
    [[nodiscard]] std::optional<Duration> silence(Instant now) const {
        return trip_ ? std::optional(now - contact_at_ - last_trip_) : std::nullopt;
    }
    // It has taken more than one break to fill the bucket, which has not been empty since.
    [[nodiscard]] bool unsteady() const { return unsteady_; }
    [[nodiscard]] Instant returned_at() const { return returned_at_; }
    // When a break last left the bucket at least half full.
    [[nodiscard]] std::optional<Instant> half_full_at() const { return half_full_at_; }
    [[nodiscard]] Duration trip() const { return trip_.value_or(Duration{}); }
    // Contact with this node shows that the breaks of `other` are its own. If this one is not much
    // nearer, short breaks may come from this node's long line, or from gossip that takes it.
    [[nodiscard]] bool can_blame(const Steadiness& other) const {
        return trip_ && other.trip_ &&
               (*trip_ <= *other.trip_ / 2 || (other.ring_trip_ && !unsteady_));
    }

  private:
    [[nodiscard]] bool gone(Instant now, const Timing& timing) const;

    Duration debt_{};
    bool returned_in_debt_ = false;  // a break has ended since the bucket was last empty
    bool unsteady_ = false;
    Instant contact_at_{};
    Instant returned_at_{};  // the end of the last break
    std::optional<Instant> half_full_at_;
    std::optional<Duration> trip_;  // the shortest of the recent round trips
    Duration last_trip_{};
    std::optional<Duration> ring_trip_;  // from on_ring_ended(), until the bucket is empty
};

}  // namespace totem::link
