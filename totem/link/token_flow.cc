#include "totem/link/token_flow.h"

#include <algorithm>
#include <utility>

#include "totem/core/mutant.h"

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
    if (!sent_.followed_by(token) || announced > kWindow || announced <= seen_count_ ||
        TOTEM_MUTANT(token_never_waits)) {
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

void TokenRepeater::on_sent(Instant now, const SentToken& token, Repeat repeat, Duration longest) {
    const bool same = token.ring == sent_.ring && token.seq == sent_.seq;
    unchanged_ = same ? std::min(unchanged_ + 1, kIdleRotations) : 0;
    measuring_ = repeat.suspicious = unchanged_ < kIdleRotations;
    sent_ = token;
    sent_at_ = now;
    pending_ = std::move(repeat);
    timeout_ = std::min(std::max<Duration>(rotation_ * kRotationsPerTimeout, kTimeoutMin), longest);
}

void TokenRepeater::on_data(const DataHeader& header) {
    if (pending_ && header.ring == sent_.ring && header.seq > sent_.seq) {
        pending_.reset();
    }
}

void TokenRepeater::on_token(Instant now, const OrfToken& token) {
    if (!sent_.followed_by(token)) {
        return;
    }
    pending_.reset();
    if (std::exchange(measuring_, false)) {
        // Capped, so that one stall does not slow down the answer to the next.
        rotation_ += (std::min(now - sent_at_, 2 * timeout_) - rotation_) / 8;
    }
}

std::optional<TokenRepeater::Repeat> TokenRepeater::take_due(Instant now) {
    return now >= sent_at_ + timeout_ ? std::exchange(pending_, std::nullopt) : std::nullopt;
}

}  // namespace totem::link
