// TokenWait: keeps the token from the ring while a client answers a delivery.
//
// A token arrives right behind its messages. On a slow ring, an answer would miss it by a moment,
// and then wait for a whole rotation. On a fast one, the token would wake every daemon many times
// meanwhile. See docs/internals/link-layer.md, "Waiting for an answer".
#pragma once

#include <cstddef>
#include <optional>

#include "totem/core/codec.h"
#include "totem/core/effects.h"
#include "totem/group/token_visit.h"
#include "totem/link/token_flow.h"

namespace totem::group {

class TokenWait {
  public:
    struct Token {
        Received frame;
        link::SentToken name;
        Seq aru{};
        bool repairs = false;  // it asks for retransmissions
    };

    void on_ring(std::size_t members) noexcept { members_ = static_cast<Duration::rep>(members); }

    // A token has arrived; `timeout` is the ring's token timeout. Returns it, unless it may have to
    // wait or is a copy of the one that waits. The owner then calls follow().
    [[nodiscard]] std::optional<Token> receive(Instant now, Token token, Duration timeout);
    [[nodiscard]] const TokenVisit& visit() const noexcept { return visit_; }
    // `wanted`: as Door::await_answers(). Returns the token that has waited, once its wait is over.
    [[nodiscard]] std::optional<Token> follow(Instant now, std::optional<Instant> wanted);
    // The ring has accepted the token. `rests`: the representative may now hold it.
    void passed(Instant now, const link::SentToken& token, bool rests) noexcept;

    // Absent: no token waits.
    [[nodiscard]] std::optional<Instant> deadline() const noexcept {
        return waiting_ ? std::optional(deadline_) : std::nullopt;
    }

  private:
    Duration::rep members_ = 1;
    link::SentToken passed_;            // the last token that the ring has accepted, as it arrived
    std::optional<Instant> passed_at_;  // absent: its next rotation may include a hold
    Duration rotation_{};               // the last one without a hold
    TokenVisit visit_;
    std::optional<Token> waiting_;
    Instant deadline_{};  // of `waiting_`; it only moves earlier
};

}  // namespace totem::group
