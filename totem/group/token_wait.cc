#include "totem/group/token_wait.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace totem::group {

namespace {

// A client cannot answer in less.
constexpr std::chrono::milliseconds kAnswerWaitMin{1};
// In one visit of a fast ring, since other members may have something to send.
constexpr std::chrono::milliseconds kAnnouncedWaitMax{2};
// The waits of all members together take at most these fractions; the first on a slow ring.
constexpr Duration::rep kRotationPerWaits = 2;
constexpr Duration::rep kTimeoutPerWaits = 8;
// A ring that carries more in a rotation is slow because of its load, and gains nothing.
constexpr Duration::rep kFramesPerMember = 3;

}  // namespace

std::optional<TokenWait::Token> TokenWait::receive(Instant now, Token token, Duration timeout) {
    if (!(token.name.ring == passed_.ring) || token.name.token_seq <= passed_.token_seq) {
        return token;
    }
    if (waiting_) {
        return token.name == waiting_->name ? std::nullopt : std::optional(std::move(token));
    }
    // The shorter of two rotations, since one alone may have had a lost token in it.
    const Duration last = passed_at_ ? now - *passed_at_ : rotation_;
    const Duration rotation = std::min(last, std::exchange(rotation_, last));
    const Duration limit =
        std::min<Duration>(timeout / (kTimeoutPerWaits * members_), kAnswerWaitMax);
    const Duration share = std::min(rotation / (kRotationPerWaits * members_), limit);
    const bool slow = share >= kAnswerWaitMin;
    const Duration::rep frames = token.name.seq - passed_.seq;
    if (frames > kFramesPerMember * members_ || (token.repairs && !slow)) {
        return token;
    }
    waiting_ = std::move(token);
    visit_ = slow ? TokenVisit{now, share, rotation} : TokenVisit{now};
    deadline_ = now + (slow ? share : std::min<Duration>(limit, kAnnouncedWaitMax));
    return std::nullopt;
}

std::optional<TokenWait::Token> TokenWait::follow(Instant now, std::optional<Instant> wanted) {
    deadline_ = std::min(deadline_, wanted.value_or(now));
    return now < deadline_ ? std::nullopt : std::exchange(waiting_, std::nullopt);
}

void TokenWait::passed(Instant now, const link::SentToken& token, bool rests) noexcept {
    passed_ = token;
    passed_at_ = rests ? std::nullopt : std::optional(now);
}

}  // namespace totem::group
