#include "sim/world/moment_traps.h"

#include <array>
#include <utility>

#include "sim/trace/promise_record.h"

namespace sim {

void MomentTraps::on(const FaultChanged& event) {
    if (event.begins && event.fault->is<fault::Trap>()) {
        armed_.push_back(*event.fault);
        read_disks();
    }
    std::erase_if(armed_, [&event](const Fault& trap) {
        return Instant{trap.at + trap.lasts} <= event.where.at;
    });
}

void MomentTraps::on(const QuorumInput& event) {
    if (event.kind == QuorumInput::Kind::kConfirmed) {
        spring(event.where.at, fault::Trap::Moment::kConfigConfirmed, mask_of(event.where.node));
    }
}

void MomentTraps::on(const FileStatus& event) {
    if (event.status->obstacle == cfs::Obstacle::kBehind) {
        spring(event.where.at, fault::Trap::Moment::kDonating,
               mask_of_ids(event.status->waiting_for));
    }
}

NodeMask MomentTraps::read_disks() {
    on_disk_.resize(nodes_->size());
    NodeMask changed = 0;
    for (std::uint32_t node = 0; node < nodes_->size(); ++node) {
        const ConfigHost* const host = (*nodes_)[node]->config_host();
        if (host != nullptr && host->on_disk() != on_disk_[node]) {
            on_disk_[node] = host->on_disk();
            changed |= mask_of(node);
        }
    }
    return changed;
}

void MomentTraps::spring(Instant now, fault::Trap::Moment moment, NodeMask nodes) {
    for (Fault& each : armed_) {
        auto& trap = std::get<fault::Trap>(each.kind);
        const NodeMask hit = trap.nodes & nodes;
        if (trap.moment != moment || hit == 0) {
            continue;
        }
        trap.nodes &= ~hit;
        const NodeMask others = all_nodes(static_cast<std::uint32_t>(nodes_->size())) & ~hit;
        const std::array<FaultKind, 3> effects{fault::Crash{hit, DiskFate::kPowerCut},
                                               fault::Cut{{hit, others}, true},
                                               fault::HostPause{hit}};
        sprung_.push_back(
            {now.time_since_epoch(), trap.down, effects.at(static_cast<std::size_t>(trap.effect))});
    }
}

Schedule MomentTraps::sprung(Instant now) {
    if (!armed_.empty()) {
        spring(now, fault::Trap::Moment::kConfigStored, read_disks());
    }
    return std::exchange(sprung_, {});
}

}  // namespace sim
