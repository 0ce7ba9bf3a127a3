#include "sim/world/strikes.h"

#include <array>
#include <utility>

#include "sim/trace/config_record.h"
#include "sim/trace/promise_record.h"
#include "sim/trace/store_record.h"

namespace sim {

namespace {

// `line` leads from the nodes that it hits to all others.
FaultKind trap_effect(const fault::Trap& trap, const fault::Paths& line) {
    const std::array<FaultKind, 3> effects{fault::Crash{line.from, DiskFate::kPowerCut},
                                           fault::Cut{line, true}, fault::HostPause{line.from}};
    return effects.at(static_cast<std::size_t>(trap.effect));
}

}  // namespace

void Strikes::arm(const Fault& fault) {
    const Moment first = fault.triggers.front().moment;
    if (first == moment("config-stored") && !is_awaited(first)) {
        read_disks();
    }
    awaited_.set(static_cast<std::size_t>(first));
    armed_.push_back(fault);
}

void Strikes::advance(Instant now, NodeMask nodes, Moment which) {
    const Duration time = now.time_since_epoch();
    awaited_.reset(static_cast<std::size_t>(which));
    for (Fault& fault : std::exchange(armed_, {})) {
        const Trigger next = fault.triggers.front();
        if (next.within != Duration{} && time >= fault.at + next.within) {
            continue;
        }
        const NodeMask hit = next.moment == which && time >= fault.at ? next.nodes & nodes : 0;
        const auto* const trap = fault.as<fault::Trap>();
        if (hit != 0 && trap != nullptr && fault.lasts == Duration{}) {
            const NodeMask others = all_nodes(static_cast<std::uint32_t>(hosts_.size())) & ~hit;
            sprung_.push_back({time, trap->down, trap_effect(*trap, {hit, others})});
            fault.triggers.front().nodes &= ~hit;
        } else if (hit != 0) {
            fault.at = time + next.delay;
            fault.triggers.erase(fault.triggers.begin());
        }
        if (fault.triggers.empty()) {
            sprung_.push_back(fault);
        } else {
            arm(fault);
        }
    }
}

NodeMask Strikes::read_disks() {
    NodeMask changed = 0;
    for (std::uint32_t node = 0; node < nodes_->size(); ++node) {
        const ConfigHost* const host = (*nodes_)[node]->config_host();
        if (host != nullptr && host->on_disk() != hosts_[node].config) {
            hosts_[node].config = host->on_disk();
            changed |= mask_of(node);
        }
    }
    return changed;
}

Schedule Strikes::sprung(Instant now) {
    if (const NodeMask stored = is_awaited(moment("config-stored")) ? read_disks() : 0) {
        advance(now, stored, moment("config-stored"));
    }
    return std::exchange(sprung_, {});
}

// A trap is a strike that stays armed for the nodes that it has yet to hit.
void Strikes::on(const FaultChanged& event) {
    constexpr std::array kMoments{moment("config-stored"), moment("config-confirmed"),
                                  moment("donating")};
    const auto* const trap = event.fault->as<fault::Trap>();
    if (trap != nullptr && event.begins && event.fault->lasts != Duration{}) {
        const Moment which = kMoments.at(static_cast<std::size_t>(trap->moment));
        arm({event.fault->at, {}, *trap, {{which, trap->nodes, event.fault->lasts}}});
    }
}

void Strikes::on(const StateChanged& event) {
    constexpr std::array kStates{moment("operational"), moment("gather"), moment("commit"),
                                 moment("recovery")};
    reach(event.where, kStates.at(static_cast<std::size_t>(event.to)));
}

void Strikes::on(const Configured& event) {
    if (!event.regular) {
        reach(event.where, moment("transitional"));
    }
}

void Strikes::on(const Spoke& event) {
    const auto kind = static_cast<totem::FrameType>(event.kind);
    if (kind == totem::FrameType::kJoin) {
        reach(event.where, moment("join-sent"));
    } else if (kind == totem::FrameType::kCommitToken) {
        reach(event.where, moment("commit-token-sent"));
    }
}

void Strikes::on(const QuorumView& event) {
    const Moment verdict = event.quorate ? moment("quorate") : moment("inquorate");
    reach(event.where, event.synchronising ? moment("synchronising") : verdict);
}

void Strikes::on(const QuorumInput& event) {
    switch (event.kind) {
        case QuorumInput::Kind::kConfirmed:
            return reach(event.where, moment("config-confirmed"));
        case QuorumInput::Kind::kFetched:
            return reach(event.where, moment("config-fetched"));
        case QuorumInput::Kind::kDeviceVote:
            return reach(event.where, moment("device-vote"));
        default:
            return reach(event.where, moment("quorum-input"));
    }
}

void Strikes::on(const ConfigLoaded& event) {
    if (event.reload) {
        reach(event.where, moment("reloaded"));
    }
}

void Strikes::on(const ConfigStep& event) {
    if (event.kind == ConfigStep::Kind::kWritten) {
        reach(event.where, moment("config-written"));
    } else if (event.kind == ConfigStep::Kind::kAsked) {
        reach(event.where, moment("config-asked"));
    }
}

void Strikes::on(const FilesStarted& event) {
    hosts_[event.where.node].promise = event.promise;
    reach(event.where, moment("cfsd-started"));
}

void Strikes::on(const StoreStep& event) {
    if (event.kind == StoreStep::Kind::kCommitBegan) {
        reach(event.where, moment("store-began"));
    } else if (event.kind == StoreStep::Kind::kFileWritten) {
        reach(event.where, moment("backlog-written"));
    }
}

void Strikes::on(const FileStored& event) {
    const bool same =
        std::exchange(hosts_[event.where.node].promise, event.promise) == event.promise;
    reach(event.where, same ? moment("stored") : moment("promise-stored"));
}

void Strikes::on(const FilesShown& event) { reach(event.where, moment("write-shown")); }

void Strikes::on(const FileStatus& event) {
    const cfs::Obstacle obstacle = event.status->obstacle;
    if (obstacle == cfs::Obstacle::kBehind && is_awaited(moment("donating"))) {
        advance(event.where.at, mask_of_ids(event.status->waiting_for), moment("donating"));
    }
    if (std::exchange(hosts_[event.where.node].obstacle, obstacle) == obstacle) {
        return;
    }
    switch (obstacle) {
        case cfs::Obstacle::kNone:
            return reach(event.where, moment("writable"));
        case cfs::Obstacle::kExchange:
            return reach(event.where, moment("exchange"));
        case cfs::Obstacle::kBehind:
            return reach(event.where, moment("catching-up"));
        default:
            return reach(event.where, moment("read-only"));
    }
}

void Strikes::on(const FileNotice& event) {
    const bool opened = event.kind == cfs::Notice::Kind::kEpochOpened;
    reach(event.where, opened ? moment("epoch-opened") : moment("replica-notice"));
}

}  // namespace sim
