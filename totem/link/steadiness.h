// Steadiness: whether contact with one peer lasts long enough between its breaks for a ring.
//
// A break is more than two thirds of the contact timeout without newer contact. After it, contact
// is steady once it has lasted 25 round trips, about what a ring needs to form and synchronise.
// It never has to last longer than the break did, or than two timeouts. A silence of half a break
// starts that time anew, or outages just around the limit would pass for steady contact.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "totem/core/types.h"
#include "totem/link/config.h"

namespace totem::link {

class Steadiness {
  public:
    // For the calls below. Without fast exclusion the contact timeout includes the share per node,
    // and shorter outages than two thirds of it already keep any ring from forming.
    [[nodiscard]] static Duration timeout_of(const Settings& settings) {
        const Duration contact = settings.timing.contact;
        return settings.config.detection.count() != 0 ? contact : contact * 3 / 4;
    }

    void on_restart(Instant now) {
        *this = {};
        renewed_at_ = punctual_since_ = unbroken_since_ = now;
    }
    void on_newer_contact(Instant now, const Settings& settings) {
        const Duration timeout = timeout_of(settings);
        const Duration silence = now - renewed_at_;
        if (silence > timeout / 3) {
            punctual_since_ = now;
        }
        if (is_near_break(silence, timeout)) {
            unbroken_since_ = now;
        }
        if (is_break(silence, timeout)) {
            state_ = keeps_breaking(now, timeout) ? State::kBrokeAgain : State::kBrokeOnce;
            broke_at_ = renewed_at_;
            returned_at_ = now;
            must_last_ = std::min(silence, 2 * settings.timing.contact);
        } else if (now - punctual_since_ >= must_last_) {
            state_ = State::kSteady;
        }
        renewed_at_ = now;
    }
    void on_round_trip(Duration trip) {
        trip_ = std::min(trip - kTripRise, trip_) + kTripRise;
        must_last_ = std::min(must_last_, std::clamp(trip, Duration{}, must_last_) * kRoundTrips);
    }

    // Contact has broken again before it was steady, and has not been steady since.
    [[nodiscard]] bool keeps_breaking(Instant now, Duration timeout) const {
        const Duration silence = now - renewed_at_;
        return state_ != State::kSteady && silence < timeout * kForgottenAfter &&
               (state_ == State::kBrokeAgain || is_break(silence, timeout));
    }
    // The last break ended so recently that a member may still hold the peer.
    [[nodiscard]] bool broke_lately(Instant now, Duration timeout) const {
        return broke_at_ != returned_at_ && now - returned_at_ < 3 * timeout;
    }
    // This contact has gone on throughout the last break of `other`, and since. A stall that is
    // just a break for one peer must not pass for none with another, so the limit is a little
    // lower.
    [[nodiscard]] bool outlasted(const Steadiness& other, Instant now, Duration timeout) const {
        return unbroken_since_ <= other.broke_at_ && !is_near_break(now - renewed_at_, timeout);
    }
    // Otherwise the long line may be this node's own, and the other members find `other` steady.
    [[nodiscard]] bool much_nearer_than(const Steadiness& other) const {
        return trip_ <= other.trip_ / 2;
    }

  private:
    enum class State : std::uint8_t { kSteady, kBrokeOnce, kBrokeAgain };

    static constexpr int kRoundTrips = 25;
    // With each echo. A peer that wakes from a pause must not seem far away.
    static constexpr Duration kTripRise = std::chrono::milliseconds{5};
    static constexpr int kForgottenAfter = 10;  // timeouts of silence: the peer is simply gone

    static bool is_break(Duration silence, Duration timeout) { return silence > timeout * 2 / 3; }
    static bool is_near_break(Duration silence, Duration timeout) {
        return silence > timeout * 11 / 20;
    }

    State state_ = State::kSteady;
    Instant renewed_at_{};      // when newer contact last became known
    Instant punctual_since_{};  // the end of the last silence of half a break
    Instant unbroken_since_{};  // the end of the last one of nearly a break
    Instant broke_at_{};        // these three: of the last break that has ended
    Instant returned_at_{};
    Duration must_last_{};
    Duration trip_ = Duration::max();  // the round trip
};

}  // namespace totem::link
