#include "sim/cluster/record_traps.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "totem/group/traffic.h"

namespace sim {

std::uint64_t RecordTraps::records_queued(std::uint32_t node) const {
    const StackMachine* const daemon = (*nodes_)[node]->stack();
    constexpr auto kNodeinfo = static_cast<std::size_t>(votequorum::Function::kNodeinfo);
    return daemon == nullptr
               ? 0
               : daemon->stack().traffic().of(totem::group::ServiceId::kVotequorum, kNodeinfo).sent;
}

void RecordTraps::begin(const Fault& fault) {
    if (fault.kind != FaultKind::kCutAtRecord) {
        return;
    }
    armed_.push_back(fault);
    records_.clear();
    for (std::uint32_t node = 0; node < nodes_->size(); ++node) {
        records_.push_back(records_queued(node));
    }
}

Schedule RecordTraps::after_event(Instant now, std::uint32_t node) {
    if (armed_.empty()) {
        return {};
    }
    const std::uint64_t records = records_queued(node);
    if (records <= std::exchange(records_[node], records)) {
        return {};
    }
    const bool synchronising = (*nodes_)[node]->stack()->stack().synchronising();
    const auto sprung = std::ranges::find_if(armed_, [&](const Fault& trap) {
        return (trap.from & mask_of(node)) != 0 && (trap.extra != 0) == synchronising;
    });
    if (sprung == armed_.end()) {
        return {};
    }
    const Fault trap = *sprung;
    armed_.erase(sprung);
    const Duration at = now.time_since_epoch() + std::chrono::microseconds{trap.value};
    if (at >= trap.at + trap.lasts) {
        return {};
    }
    const NodeMask others = all_nodes(static_cast<std::uint32_t>(nodes_->size())) & ~trap.to;
    return {{FaultKind::kCut, at, trap.at + trap.lasts - at, others, trap.to, 1},
            {FaultKind::kCrash, at, std::chrono::milliseconds{100}, others & ~trap.from}};
}

}  // namespace sim
