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
    if (!fault.is<fault::CutAtRecord>()) {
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
    const auto sprung = std::ranges::find_if(armed_, [&](const Fault& each) {
        const auto& trap = std::get<fault::CutAtRecord>(each.kind);
        return (trap.from & mask_of(node)) != 0 && trap.in_sync == synchronising;
    });
    if (sprung == armed_.end()) {
        return {};
    }
    const auto trap = std::get<fault::CutAtRecord>(sprung->kind);
    const Duration end = sprung->at + sprung->lasts;
    armed_.erase(sprung);
    const Duration at = now.time_since_epoch() + trap.delay;
    if (at >= end) {
        return {};
    }
    const NodeMask others = all_nodes(static_cast<std::uint32_t>(nodes_->size())) & ~trap.to;
    return {{at, end - at, fault::Cut{{others, trap.to}, true}},
            {at, std::chrono::milliseconds{100}, fault::Crash{others & ~trap.from}}};
}

}  // namespace sim
