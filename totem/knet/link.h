// What knet's pings and MTU probes find out about one link to one peer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "totem/knet/config.h"

namespace totem::knet {

// Whether the link answers pings, and how fast.
class Pings {
  public:
    void on_sent(Instant now);
    // The answer to the ping that left at `sent`. A late one is ignored.
    void on_answer(Instant now, Instant sent, const LinkConfig& config);
    // When the link goes down, unless an answer comes.
    [[nodiscard]] std::optional<Instant> deadline(const LinkConfig& config) const;
    void on_timeout();
    // One end has just started. Until the link is up, each answer is followed by the next ping.
    void hurry() noexcept { hurries_ = !connected_; }

    [[nodiscard]] bool connected() const noexcept { return connected_; }
    // It has answered since its last timeout, though perhaps not often enough to be up.
    [[nodiscard]] bool answers() const noexcept { return answers_ != 0; }
    [[nodiscard]] bool hurries() const noexcept { return hurries_; }
    [[nodiscard]] const std::optional<Instant>& sent_at() const noexcept { return sent_at_; }
    [[nodiscard]] Instant answered_at() const noexcept { return answered_at_; }
    [[nodiscard]] Duration latency() const noexcept { return latency_; }  // the mean round trip
    [[nodiscard]] std::uint32_t samples() const noexcept { return samples_; }

  private:
    bool connected_ = false;
    bool hurries_ = true;
    std::uint32_t answers_ = 0;  // since the last timeout
    std::optional<Instant> sent_at_;
    std::optional<Instant> unanswered_since_;  // the first ping after the last answer
    Instant answered_at_{};
    Duration latency_{};
    std::uint32_t samples_ = 0;
};

// Finds the largest packet that the link carries, by bisection. A ping follows each probe, and
// the probe counts as lost when only the ping is answered. So a stall never lowers the result.
class MtuSearch {
  public:
    // `ceiling` is the MTU of the route, which is tried first.
    void begin(std::uint32_t ceiling);
    void on_passed();
    void on_lost();
    void cancel() noexcept { trying_ = 0; }

    // The size to probe; 0: no search is under way.
    [[nodiscard]] std::uint32_t trying() const noexcept { return trying_; }
    // Of the last search that ended; 0: none has.
    [[nodiscard]] std::uint32_t result() const noexcept { return result_; }
    [[nodiscard]] std::uint32_t ceiling() const noexcept { return ceiling_; }

  private:
    static constexpr int kLossesForProof = 8;

    void bisect();

    std::uint32_t ceiling_ = 0;
    std::uint32_t passes_ = 0;
    std::uint32_t too_large_ = 0;
    std::uint32_t trying_ = 0;
    std::uint32_t result_ = 0;
    int losses_ = 0;  // of trying_
};

struct Traffic {
    std::uint64_t packets = 0;
    std::uint64_t bytes = 0;  // before encryption
};

// The figures of `stats.knet.nodeN.linkL`.
struct LinkCounters {
    struct Direction {
        Traffic data;
        Traffic ping;
        Traffic pong;
        Traffic probe;
    };
    Direction sent;
    Direction received;
    std::uint32_t ups = 0;
    std::uint32_t downs = 0;
    std::optional<Duration> latency_min;  // of the mean
    Duration latency_max{};
};

struct Link {
    LinkId id{};
    bool interface_up = true;
    Pings pings;
    MtuSearch search;
    Instant probed_at{};    // when the last probe left
    Instant next_search{};  // it begins with the first answered ping after this
    std::uint32_t mtu = 0;  // 0: not known
    // In the peer's last pings, and in those before; 0: none, or those of libknet.
    std::uint64_t incarnation = 0;
    std::uint64_t incarnation_before = 0;
    LinkCounters counters;
};

}  // namespace totem::knet
