// Steadiness: when contact with one peer is broken, and what its breaks have cost the ring.
//
// Breaks are measured by the times of contact, not by when news of it arrives. Gossip is rounded,
// so it can bring a slightly newer time in every round of a break.
//
// docs/internals/link-layer.md has a table of the states and their transitions.
#pragma once

#include <cstdint>
#include <optional>

#include "totem/core/types.h"
#include "totem/link/config.h"

namespace totem::link {

class Steadiness {
  public:
    static constexpr int kGoneAfter = 10;  // contact timeouts of silence

    enum class Break : std::uint8_t {
        kNone,
        kBlamed,  // contact with the peer is broken, and that with a quorum is not
        kShared,  // both are broken, so the fault may be this node's own
    };
    // What one round of heartbeats has found.
    struct Round {
        Duration passed{};    // since the last one
        Instant served_at{};  // when a ring with quorum last got work done; see Progress
        Break found = Break::kNone;
        bool flaps = false;  // see Contact::flaps()
    };

    // It has become known that there was contact at `at`.
    void on_contact(Instant now, Instant at, const Timing& timing);
    // A heartbeat has come from a new incarnation of the peer.
    void on_restart(Instant now, const Timing& timing);
    void on_round_trip(Instant now, Duration trip, const Config& config);
    void on_round(Instant now, const Round& round, const Timing& timing);

    // A longer silence is a break.
    [[nodiscard]] static Duration break_after(const Timing& timing) { return timing.unit * 5 / 2; }
    // The age of contact, less the last round trip. Absent until the peer has answered.
    [[nodiscard]] std::optional<Duration> silence(Instant now) const {
        return trip_ ? std::optional(now - contact_at_ - last_trip_) : std::nullopt;
    }
    // Since the last round. That is a break, however short the silence was.
    [[nodiscard]] bool restarted() const { return restarted_; }
    // Its breaks have starved the ring, and it has not been given another try yet.
    [[nodiscard]] bool unsteady() const { return state_ >= State::kQuarantined; }
    [[nodiscard]] Instant returned_at() const { return returned_at_; }
    [[nodiscard]] Duration trip() const { return trip_.value_or(Duration{}); }

  private:
    enum class State : std::uint8_t {
        kSteady,       // no break is blamed on the peer
        kSuspect,      // breaks are blamed on it, and no ring has served since
        kQuarantined,  // it is kept out, and no ring has served without it yet
        kProbation,    // it is kept out while the others renew their locks
        kBarred,       // it is kept out, and the others cannot afford another try
    };

    [[nodiscard]] bool gone(Instant now, const Timing& timing) const;
    void on_blamed(Instant now, const Round& round, const Timing& timing);
    void on_served(Instant at);
    void release();

    State state_ = State::kSteady;
    Instant served_at_{};
    Duration blamed_{};        // the time of its breaks since `served_at_`; 0 in kSteady
    int restarts_ = 0;         // those of them that were restarts
    Instant broke_at_{};       // the last contact before the first of them
    Instant blamed_at_{};      // the last round in which it was blamed
    Duration calm_{};          // the length of its present or last return between blamed breaks
    Instant serving_since_{};  // in kProbation: when a ring first served without it
    bool restarted_ = false;
    Instant contact_at_{};
    Instant returned_at_{};         // the end of the last break
    std::optional<Duration> trip_;  // the shortest of the recent round trips
    Duration last_trip_{};          // at most what a ring can work with
};

}  // namespace totem::link
