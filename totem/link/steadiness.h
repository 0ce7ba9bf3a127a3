// Steadiness: when contact with one peer is broken, and what its breaks have cost the ring.
//
// Breaks are measured by the times of contact, not by when news of it arrives. Gossip is rounded,
// so it can bring a slightly newer time in every round of a break.
//
// docs/internals/link-layer.md has a table of the states and their transitions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "totem/core/types.h"
#include "totem/link/config.h"
#include "totem/link/round_trip.h"

namespace totem::link {

class Steadiness {
  public:
    static constexpr int kGoneAfter = 10;  // contact timeouts of silence
    // This follows from HA, which renews every 10 s and resets after 60 s, not from the token.
    static constexpr Duration kStarvedAfter = std::chrono::seconds{15};

    enum class Break : std::uint8_t {
        kNone,
        kBlamed,  // contact with the peer is broken, and that with a quorum is not
        kShared,  // both are broken, so the fault may be this node's own
        kHidden,  // like kBlamed, but only direct contact is broken, and the ring starves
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
    // The peer itself has echoed the heartbeat that was sent at `at`.
    void on_answer(Instant now, Instant at, const Timing& timing);
    // A heartbeat has come from a new incarnation of the peer.
    void on_restart(Instant now, const Timing& timing);
    void on_round_trip(Instant now, Duration trip, const Config& config) {
        trip_.add(trip, now - served_at_, config);
    }
    void on_round(Instant now, const Round& round, const Timing& timing);

    // A longer silence is a break.
    [[nodiscard]] static Duration break_after(const Timing& timing) { return timing.unit * 5 / 2; }
    // The age of contact, less the last round trip. Absent until the peer has answered.
    [[nodiscard]] std::optional<Duration> silence(Instant now) const {
        return trip_.known() ? std::optional(now - contact_at_ - trip_.last()) : std::nullopt;
    }
    // Direct contact has had no break for `period`, whatever gossip says.
    [[nodiscard]] bool answers(Instant now, const Timing& timing, Duration period = {}) const;
    // Since the last round. That is a break, however short the silence was.
    [[nodiscard]] bool restarted() const { return restarted_; }
    // Its breaks have starved the ring, and it has not been given another try yet.
    [[nodiscard]] bool unsteady() const { return state_ != State::kAdmitted; }
    [[nodiscard]] Instant returned_at() const { return returned_at_; }
    [[nodiscard]] Duration trip() const { return trip_.shortest(); }

    // After on_round(), with its arguments and a copy from `before` it.
    [[nodiscard]] std::optional<std::string_view> broken_invariant(const Steadiness& before,
                                                                   Instant now, const Round& round,
                                                                   const Timing& timing) const;

  private:
    enum class State : std::uint8_t {
        kAdmitted,     // the peer may be in the ring, although it may have some blame
        kQuarantined,  // it is kept out, and no ring has served without it yet
        kProbation,    // it is kept out while the others renew their locks
        kBarred,       // it is kept out, and the others cannot afford another try
    };

    [[nodiscard]] bool gone(Instant now, const Timing& timing) const;
    [[nodiscard]] bool has_calmed() const;
    void on_blamed(Instant now, const Round& round, const Timing& timing);
    void on_served(Instant at);

    State state_ = State::kAdmitted;
    Instant served_at_{};
    Duration blamed_{};        // the time of its breaks since `served_at_`
    Duration hidden_{};        // the time of its hidden breaks since then
    int restarts_ = 0;         // those of its breaks that were restarts
    Instant broke_at_{};       // the last contact before the first of them
    Instant blamed_at_{};      // the last round in which it was blamed
    Duration calm_{};          // the length of its present or last return between blamed breaks
    Instant serving_since_{};  // in kProbation: when a ring first served without it
    bool restarted_ = false;
    Instant contact_at_{};
    Instant returned_at_{};    // the end of the last break
    Instant answered_at_{};    // the last direct contact
    Instant answers_since_{};  // the end of its last break
    RoundTrip trip_;
};

}  // namespace totem::link
