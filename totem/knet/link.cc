#include "totem/knet/link.h"

#include <algorithm>

#include "totem/core/check.h"

namespace totem::knet {

void Pings::on_sent(Instant now) {
    sent_at_ = now;
    unanswered_since_ = unanswered_since_.value_or(now);
}

void Pings::on_answer(Instant now, Instant sent, const LinkConfig& config) {
    if (sent > now || sent < now - config.ping_timeout) {
        return;
    }
    samples_ = std::min(samples_ + 1, std::max(config.ping_precision, 1U));
    latency_ += (now - sent - latency_) / samples_;
    answered_at_ = now;
    unanswered_since_.reset();
    answers_ = std::min<std::uint32_t>(answers_, config.pong_count) + 1;
    connected_ = connected_ || answers_ > config.pong_count;
    hurries_ = hurries_ && !connected_;
}

// A ping always gets half of the timeout. That matters after a pause of this node, and where the
// file gives an interval above the timeout.
std::optional<Instant> Pings::deadline(const LinkConfig& config) const {
    if (!answers() || !unanswered_since_) {
        return std::nullopt;
    }
    return std::max(answered_at_ + config.ping_timeout,
                    *unanswered_since_ + config.ping_timeout / 2) +
           2 * latency_;
}

void Pings::on_timeout() {
    connected_ = false;
    answers_ = 0;
}

void MtuSearch::begin(std::uint32_t ceiling) {
    ceiling_ = trying_ = std::clamp(ceiling, kMtuMin, kMtuMax);
    passes_ = kMtuMin;
    too_large_ = ceiling_ + 1;
    losses_ = 0;
}

void MtuSearch::on_passed() {
    TOTEM_CHECK(trying_ != 0);
    passes_ = trying_;
    bisect();
}

void MtuSearch::on_lost() {
    TOTEM_CHECK(trying_ != 0);
    if (++losses_ >= kLossesForProof) {
        too_large_ = trying_;
        bisect();
    }
}

void MtuSearch::bisect() {
    losses_ = 0;
    trying_ = too_large_ > passes_ + 1 ? (passes_ + too_large_) / 2 : 0;
    result_ = trying_ == 0 ? passes_ : result_;
}

}  // namespace totem::knet
