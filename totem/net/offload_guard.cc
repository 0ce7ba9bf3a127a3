#include "totem/net/offload_guard.h"

#include <utility>

#include "totem/core/codec.h"
#include "totem/net/batch_order.h"

namespace totem::net {

void OffloadGuard::enable(bool enabled) {
    if (enabled == (phase_ == Phase::kDisabled)) {
        clean_trials_ = 0;
        enter(enabled ? Phase::kOn : Phase::kDisabled);
    }
}

void OffloadGuard::enter(Phase phase) {
    phase_ = phase;
    bursts_ = losses_ = 0;
    messages_ = 0;
    any_resent_ = false;
    open_ = {};
    recent_ = {};
}

void OffloadGuard::on_queued(const Datagram& frame) {
    constexpr std::size_t kEthernetMtu = 1500;
    if (frame.retransmits) {
        on_retransmission(*frame.retransmits);
        return;
    }
    if (gave_up() || phase_ == Phase::kDisabled || type_in(frame) != FrameType::kData) {
        return;
    }
    const auto header = decode_data_header(frame.body.bytes());
    if (!header) {
        return;
    }
    if (std::exchange(ring_, header->ring) != header->ring) {
        open_ = {};
        recent_ = {};
    }
    open_.first = open_.count == 0 ? header->seq : open_.first;
    open_.count = header->seq.value - open_.first.value + 1;
    open_.fragmented = open_.fragmented || frame.body.size() > kEthernetMtu;
}

void OffloadGuard::on_flush() {
    const Burst burst = std::exchange(open_, {});
    if (burst.count < 2 && !burst.fragmented) {
        return;
    }
    recent_.at(next_++ % recent_.size()) = burst;
    ++bursts_;
    messages_ += burst.count;
    const bool flawless = !any_resent_ && messages_ >= kShortTrialMessages;
    if (phase_ == Phase::kOnTrial && bursts_ >= (flawless ? kShortTrial : kTrial)) {
        clean_trials_ = losses_ == 0 ? clean_trials_ + 1 : 0;
        enter(Phase::kOn);
    } else if (phase_ == Phase::kOn && bursts_ >= kWindow) {
        bursts_ = losses_ = clean_trials_ = 0;
    }
}

void OffloadGuard::on_retransmission(Seq seq) {
    for (Burst& burst : recent_) {
        const std::uint32_t index = seq.value - burst.first.value;
        if (index >= burst.resent_below && index < burst.count) {
            any_resent_ = true;
            burst.resent_below = index + 1;
            losses_ += ++burst.resent == burst.count / 2 + 1 ? 1 : 0;
        }
    }
    if (phase_ == Phase::kOn && losses_ >= kLossesForTrial) {
        enter(clean_trials_ >= kTrialsForProof ? Phase::kGivenUp : Phase::kOnTrial);
    }
}

}  // namespace totem::net
