// VersionCheck: finds out whether the other nodes have a newer corosync.conf, keeps this node off
// the ring while they do, and fetches the file. docs/admin/totemd.md describes the rules for users.
//
// A node asks the listed nodes outside its ring, and believes only answers from their addresses.
// It stops asking while it is in a ring that is quorate without an override, so no answer can take
// a working cluster apart.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "totem/rejoin/download.h"
#include "totem/rejoin/setup.h"

namespace totem::rejoin {

class VersionCheck {
  public:
    static constexpr Duration kAskEvery = std::chrono::milliseconds(500);
    static constexpr Duration kAskSoon = std::chrono::milliseconds(50);
    static constexpr Duration kAskWhenRemoved = std::chrono::seconds(2);
    // After the first answer, the others are awaited for so long.
    static constexpr Duration kSettle = std::chrono::milliseconds(50);
    // A node that sends frames but no answer for so long is a corosync or an older totemd.
    static constexpr Duration kGrace = std::chrono::milliseconds(500);
    // Counted from the question.
    static constexpr Duration kAnswerLife = std::chrono::seconds(3);
    // Before the same file is fetched again, if the host did not take it.
    static constexpr Duration kFetchAgain = std::chrono::seconds(30);
    static constexpr Duration kRemindEvery = std::chrono::minutes(1);

    // `setup` must outlive this, and may change before a step(). `seed` is random, and makes the
    // answers to an earlier incarnation useless.
    VersionCheck(const Setup& setup, std::uint64_t seed) : setup_(setup), seed_(seed) {}

    // Inputs. Call step() after each.
    void on_message(Instant now, const Endpoint& from, const Message& message);
    // A frame of the ring was dropped while starting().
    void on_ring_frame(Instant now);

    // Returns when to call it again at the latest.
    [[nodiscard]] Instant step(Instant now, const RingState& ring, Effects& out);

    // No other node has been heard since the start.
    [[nodiscard]] bool starting() const noexcept { return !started_; }
    // Whether the host must drop all frames of the ring, in both directions.
    [[nodiscard]] bool muted() const noexcept { return !started_ || finding_ || download_; }
    // Whether any node has answered since the start.
    [[nodiscard]] bool answered() const noexcept { return answered_; }

  private:
    struct Answer {
        Instant asked;
        Status status;
    };
    using Answers = std::map<Endpoint, Answer>;

    [[nodiscard]] std::uint64_t nonce(Instant now) const;
    // When the question with this nonce was sent; absent unless it was ours and recent.
    [[nodiscard]] std::optional<Instant> asked_at(Instant now, std::uint64_t echo) const;
    void forget(Instant now);
    void finish_start(Instant now);
    [[nodiscard]] const Answers::value_type* newest(bool donors_only) const;
    [[nodiscard]] std::optional<Notice> assess(const RingState& ring) const;
    [[nodiscard]] Notice::Kind remedy(const Status& status) const;
    void report(Instant now, const std::optional<Notice>& finding, Effects& out);
    void fetch(Instant now, Effects& out);
    void ask(Instant now, const RingState& ring, Effects& out);
    [[nodiscard]] Instant next_question() const;

    const Setup& setup_;
    const std::uint64_t seed_;
    Answers answers_;  // the last one from each listed address
    std::optional<Instant> last_asked_;
    bool prompted_ = false;  // another node is up, so the next question comes soon
    bool answered_ = false;
    bool started_ = false;
    std::optional<Instant> start_at_;
    std::optional<Notice> finding_;  // why this node is kept off the ring
    std::optional<Instant> report_at_;
    std::optional<Download> download_;
    std::optional<Endpoint> failed_donor_;
    std::uint64_t fetched_digest_ = 0;  // valid with fetched_at_
    std::optional<Instant> fetched_at_;
};

}  // namespace totem::rejoin
