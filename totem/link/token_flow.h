// What the token needs when frames are lost, or alternate over several networks (Koch, Moser and
// Melliar-Smith, "The Totem Redundant Ring Protocol", 2002).
#pragma once

#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "totem/core/codec.h"
#include "totem/core/effects.h"
#include "totem/link/router.h"

namespace totem::link {

// The token as this node last passed it on.
struct SentToken {
    RingId ring;
    Seq seq;
    Seq token_seq;

    [[nodiscard]] static SentToken of(const OrfToken& token) {
        return {token.ring, token.seq, {token.token_seq}};
    }
    // `token` has been round the ring since.
    [[nodiscard]] bool followed_by(const OrfToken& token) const {
        return token.ring == ring && token_seq < Seq{token.token_seq};
    }
    friend bool operator==(const SentToken&, const SentToken&) = default;
};

// Holds a token that has overtaken the messages it announces, until they arrive or a timeout ends.
// Without it the ring would ask again for messages that are only on a slower network.
class TokenGate {
  public:
    void on_sent(const SentToken& token);
    // Returns the held token when this was the last message that it waited for.
    [[nodiscard]] std::optional<Received> on_data(const DataHeader& header);
    // Returns the token unless it has to wait.
    [[nodiscard]] std::optional<Received> on_token(const Received& frame, const OrfToken& token,
                                                   Instant wait_until);
    // Returns the held token, complete or not.
    [[nodiscard]] std::optional<Received> release();

    [[nodiscard]] std::optional<Instant> deadline() const {
        return held_ ? std::optional(held_until_) : std::nullopt;
    }

  private:
    static constexpr std::size_t kWindow = 1024;  // messages per rotation that are waited for

    SentToken sent_;
    std::bitset<kWindow> seen_;  // bit i: message sent_.seq + 1 + i
    std::size_t seen_count_ = 0;
    std::optional<Received> held_;
    std::size_t announced_ = 0;  // by the held token
    Instant held_until_{};
};

// Repeats a token when nothing shows, within a few measured rotations, that it has arrived. The
// ring's own retransmission would come hundreds of milliseconds later. Each wait is twice the last.
//
// An idle token may be held by the representative, so its absence tells the other members nothing.
// Then only the representative keeps time, and a member repeats its token when a copy of the one
// before arrives. A member that has asked for the token repeats its hold_cancel.
class TokenRepeater {
  public:
    struct Repeat {
        Datagram frame;
        bool suspicious = false;  // a token of a busy ring is overdue for the first time
    };
    struct Role {
        bool representative = false;
        Duration longest{};  // of any wait
    };

    // The token was passed on for the first time.
    void on_sent(Instant now, const SentToken& token, Repeat repeat, Role role);
    void on_cancel_sent(Instant now, const Datagram& cancel);
    void on_data(const DataHeader& header);
    void on_token(Instant now, const OrfToken& token);
    // The ring is over.
    void stop();
    [[nodiscard]] std::optional<Repeat> take_due(Instant now);

    [[nodiscard]] std::optional<Instant> deadline() const {
        return earlier(token_.due, cancel_.due);
    }

  private:
    static constexpr std::chrono::milliseconds kTimeoutMin{5};
    static constexpr int kRotationsPerTimeout = 3;
    static constexpr int kIdleRotations = 4;  // without a message, the ring counts as idle

    struct Pending {
        std::optional<Repeat> repeat;
        std::optional<Instant> due;  // only with `repeat`
        Instant sent_at{};           // last
        Duration wait{};
    };

    [[nodiscard]] Duration timeout() const;

    SentToken sent_;
    Instant first_sent_at_{};
    Pending token_;
    Pending cancel_;
    bool timed_ = false;  // the token is expected back after one rotation
    bool measuring_ = false;
    int unchanged_ = 0;
    Duration rotation_{};  // smoothed
    Duration longest_ = kTimeoutMin;
};

}  // namespace totem::link
