#include "health/margins.h"

#include <algorithm>

#include "health/journal.h"
#include "health/write_watch.h"

namespace health {

void Margins::Streak::extend(Instant now) {
    constexpr std::chrono::seconds kBreak{5};
    first = last && now - *last < kBreak ? first : now;
    last = now;
    length.add(now, now - first);
}

void Margins::on_tick(const Sample& sample, const std::vector<totem::link::PathStatus>& paths) {
    const bool serves = sample.operational && sample.quorate;
    if (served_) {
        gap_.add(sample.now, (serves ? sample.last_token : sample.now) - *served_);
    }
    served_ = serves ? sample.last_token : served_;
    // A rotation that is longer than a tick is the only one since the last tick with a token.
    if (sample.operational && last_.operational && sample.rings == last_.rings &&
        sample.tokens > last_.tokens) {
        const auto count = static_cast<Duration::rep>(sample.tokens - last_.tokens);
        const Duration mean = (sample.last_token - last_.last_token) / count;
        rotation_.add(sample.now, std::max(mean - sample.hold, Duration{}));
    }
    // A switch may drop bursts of messages, and pass every heartbeat.
    if (sample.missed > last_.missed) {
        missed_.extend(sample.now);
    }
    if (sample.resent > last_.resent) {
        resent_.extend(sample.now);
    }
    if (last_.device_votes && !sample.device_votes) {
        device_losses_.add(sample.now);
    }
    // The ring uses the best path, so a slow spare network does not count.
    std::map<NodeId, Duration> best;
    for (const totem::link::PathStatus& path : paths) {
        if (path.round_trip && path.state != totem::link::PathState::kDown) {
            Duration& least = best.try_emplace(path.peer, *path.round_trip).first->second;
            least = std::min(least, *path.round_trip);
        }
    }
    for (const auto& [peer, round_trip] : best) {
        round_trips_[peer].add(sample.now, round_trip);
    }
    last_ = sample;
}

std::vector<Event> Margins::events() const {
    std::vector<Event> events;
    const auto add = [&](Gauge gauge, const Peak& peak, Duration limit, Duration near,
                         NodeId peer = kNoNode) {
        const auto ago = peak.reached(last_.now, near);
        events.emplace_back(Margin{.peer = peer,
                                   .gauge = gauge,
                                   .longest = to_millis(peak.highest(last_.now)),
                                   .ago = ago ? Number(to_millis(*ago)) : Number(),
                                   .limit = to_millis(limit)});
    };
    add(Gauge::kGap, gap_, kResetAfter, kNearReset);
    add(Gauge::kRotation, rotation_, last_.detection, last_.detection / 2);
    constexpr std::chrono::seconds kKeepsHappening{15};
    add(Gauge::kMissed, missed_.length, {}, kKeepsHappening);
    add(Gauge::kResent, resent_.length, {}, kKeepsHappening);
    const auto slow = std::max<Duration>(last_.detection / 20, kSlowRoundTripMin);
    for (const auto& [peer, peak] : round_trips_) {
        add(Gauge::kRoundTrip, peak, last_.detection, slow, peer);
    }
    if (const auto count = device_losses_.count(last_.now); count >= Repeats::kLeast) {
        events.emplace_back(Margin{.gauge = Gauge::kDevice,
                                   .ago = to_millis(last_.now - device_losses_.last()),
                                   .lost_votes = count});
    }
    return events;
}

}  // namespace health
