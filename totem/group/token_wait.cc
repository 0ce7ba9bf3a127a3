#include "totem/group/token_wait.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace totem::group {

namespace {

// A client cannot answer in less, and one that needs more has a slow disk.
constexpr std::chrono::milliseconds kAnswerWaitMin{1};
constexpr std::chrono::milliseconds kAnswerWaitMax{20};
// The waits of all members together take at most these fractions.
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
    longest_ = std::min<Duration>({rotation / (kRotationPerWaits * members_),
                                   timeout / (kTimeoutPerWaits * members_), kAnswerWaitMax});
    const Duration::rep frames = token.name.seq - passed_.seq;
    if (longest_ < kAnswerWaitMin || frames > kFramesPerMember * members_) {
        return token;
    }
    waiting_ = std::move(token);
    deadline_ = now + longest_;
    return std::nullopt;
}

std::optional<TokenWait::Token> TokenWait::follow(Instant now, std::optional<Instant> unanswered) {
    deadline_ = std::min(deadline_, unanswered ? *unanswered + longest_ : now);
    return now < deadline_ ? std::nullopt : std::exchange(waiting_, std::nullopt);
}

void TokenWait::passed(Instant now, const link::SentToken& token, bool rests) noexcept {
    passed_ = token;
    passed_at_ = rests ? std::nullopt : std::optional(now);
}

}  // namespace totem::group
