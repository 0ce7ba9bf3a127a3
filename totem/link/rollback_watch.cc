#include "totem/link/rollback_watch.h"

#include <algorithm>
#include <utility>

namespace totem::link {

void RollbackWatch::configure(const Config& config) {
    incarnation_ = incarnation_.value_or(config.incarnation);
    reports_within_ = Timing::of(config).recent;
}

bool RollbackWatch::on_heartbeat(Instant now, const Heartbeat& heartbeat) {
    if (!heartbeat.contact || heartbeat.contact->echoed_incarnation != incarnation_) {
        return false;
    }
    const std::uint64_t echo = heartbeat.contact->echoed_time;
    // A peer repeats its echo until it accepts the new session, which must not cause another.
    if (echo > static_cast<std::uint64_t>(now.time_since_epoch().count()) &&
        std::exchange(future_echoes_[heartbeat.origin.from], echo) != echo) {
        const Instant heard = now - std::chrono::microseconds{heartbeat.contact->held_us};
        // The first report may come from the one peer that is cut off from a running original.
        renew_from_ = std::max(renew_from_.value_or(now + reports_within_), heard + kSilence);
    }
    if (!renew_from_ || now < *renew_from_) {
        return false;
    }
    renew_from_.reset();
    return true;
}

}  // namespace totem::link
