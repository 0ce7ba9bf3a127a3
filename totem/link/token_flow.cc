#include "totem/link/token_flow.h"

#include <algorithm>
#include <utility>

namespace totem::link {

void TokenGate::on_sent(const SentToken& token) {
    sent_ = token;
    held_.reset();  // of a ring that is over
    if (seen_count_ != 0) {
        seen_.reset();
        seen_count_ = 0;
    }
}

std::optional<Received> TokenGate::on_data(const DataHeader& header) {
    const std::size_t index = header.seq - (sent_.seq + 1);
    if (!(header.ring == sent_.ring) || index >= kWindow || seen_[index]) {
        return std::nullopt;
    }
    seen_[index] = true;
    ++seen_count_;
    return seen_count_ >= announced_ ? release() : std::nullopt;
}

// Only the messages of the last rotation count. Older gaps are losses that had their wait.
std::optional<Received> TokenGate::on_token(const Received& frame, const OrfToken& token,
                                            Instant wait_until) {
    const std::size_t announced = token.seq - sent_.seq;
    if (!sent_.followed_by(token) || announced > kWindow || announced <= seen_count_) {
        return frame;
    }
    if (!held_) {  // else it is a copy of the held one
        held_ = frame;
        announced_ = announced;
        held_until_ = wait_until;
    }
    return std::nullopt;
}

std::optional<Received> TokenGate::release() { return std::exchange(held_, std::nullopt); }

Duration TokenRepeater::timeout() const {
    return std::min(std::max<Duration>(rotation_ * kRotationsPerTimeout, kTimeoutMin), longest_);
}

void TokenRepeater::on_sent(Instant now, const SentToken& token, Repeat repeat, Role role) {
    const bool same = token.ring == sent_.ring && token.seq == sent_.seq;
    unchanged_ = same ? std::min(unchanged_ + 1, kIdleRotations) : 0;
    repeat.suspicious = unchanged_ < kIdleRotations;
    measuring_ = timed_ = repeat.suspicious || role.representative;
    sent_ = token;
    first_sent_at_ = now;
    longest_ = role.longest;
    token_ = {std::move(repeat), timed_ ? std::optional(now + timeout()) : std::nullopt, now,
              timeout()};
}

void TokenRepeater::on_cancel_sent(Instant now, const Datagram& cancel) {
    cancel_ = {Repeat{cancel}, now + timeout(), now, timeout()};
}

void TokenRepeater::on_data(const DataHeader& header) {
    if (token_.repeat && header.ring == sent_.ring && header.seq > sent_.seq) {
        token_ = {};
    }
}

void TokenRepeater::on_token(Instant now, const OrfToken& token) {
    if (!sent_.followed_by(token)) {
        const bool asked_again = token_.repeat && token.ring == sent_.ring && !timed_;
        if (asked_again && now - token_.sent_at >= kTimeoutMin / 2) {
            token_.due = now;
        }
        return;
    }
    stop();
    if (std::exchange(measuring_, false)) {
        // Capped, so that rotations with a loss in them do not slow down the answer to the next.
        const Duration most = std::max<Duration>(2 * rotation_, kTimeoutMin);
        const Duration sample = std::min(now - first_sent_at_, most);
        // Under heavy loss the rare rotation without one must outweigh the others.
        rotation_ = sample < rotation_ / 2 ? rotation_ / 2 : rotation_ + (sample - rotation_) / 8;
    }
}

void TokenRepeater::stop() {
    token_ = {};
    cancel_ = {};
}

std::optional<TokenRepeater::Repeat> TokenRepeater::take_due(Instant now) {
    const bool cancel = cancel_.due && *cancel_.due <= now;
    Pending& pending = cancel ? cancel_ : token_;
    if (!pending.due || *pending.due > now) {
        return std::nullopt;
    }
    Repeat repeat = std::exchange(*pending.repeat, {pending.repeat->frame});
    pending.sent_at = now;
    pending.wait = std::min(2 * pending.wait, longest_);
    pending.due = cancel || timed_ ? std::optional(now + pending.wait) : std::nullopt;
    return repeat;
}

}  // namespace totem::link
