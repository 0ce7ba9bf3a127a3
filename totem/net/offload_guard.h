// OffloadGuard: ends UDP segmentation offload where the kernel or the card loses what it accepts.
//
// A burst is the new messages of one flush, if they make several datagrams. It counts as lost when
// this node has to retransmit most of them. A lossy network does that too, so repeated loss only
// starts a trial without offload. Offload ends for good if the loss stops with each trial, and
// returns after it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "totem/core/effects.h"

namespace totem::net {

class OffloadGuard {
  public:
    static constexpr int kLossesForTrial = 4;
    static constexpr int kWindow = 32;  // bursts, within which those losses must fall
    static constexpr int kTrial = 64;   // bursts
    // Fewer bursts are enough, if they have so many messages and none was retransmitted.
    static constexpr int kShortTrial = 12;
    static constexpr std::uint64_t kShortTrialMessages = 96;
    static constexpr int kTrialsForProof = 2;

    // A change starts afresh.
    void enable(bool enabled);
    // Sees every frame, also each copy for another node or link.
    void on_queued(const Datagram& frame);
    void on_flush();

    [[nodiscard]] bool offloads() const noexcept { return phase_ == Phase::kOn; }
    [[nodiscard]] bool gave_up() const noexcept { return phase_ == Phase::kGivenUp; }

  private:
    enum class Phase : std::uint8_t { kOn, kOnTrial, kGivenUp, kDisabled };
    struct Burst {
        Seq first;
        std::uint32_t count = 0;
        bool fragmented = false;
        std::uint32_t resent = 0;
        std::uint32_t resent_below = 0;  // relative to `first`, so that no message counts twice
    };

    void on_retransmission(Seq seq);
    void enter(Phase phase);

    Phase phase_ = Phase::kOn;
    int bursts_ = 0;  // in this window or trial
    int losses_ = 0;
    std::uint64_t messages_ = 0;  // in the bursts of this phase
    bool any_resent_ = false;     // of those
    int clean_trials_ = 0;        // in a row, each between two lossy windows
    RingId ring_;
    Burst open_;
    std::array<Burst, kWindow> recent_{};  // of ring_ and phase_
    std::size_t next_ = 0;
};

}  // namespace totem::net
