#include "sim/checkers/config_convergence.h"

#include <algorithm>
#include <string>
#include <utility>

#include "sim/trace/config_record.h"

namespace sim {

void ConfigConvergence::on(const Failed& event) {
    Node& node = nodes_[event.where.node];
    node = {.last_file = node.last_file, .confirmed = node.confirmed};
    on_cause(event.where);
}

void ConfigConvergence::on(const ConfigLoaded& event) {
    nodes_[event.where.node].version = event.config.version;
    nodes_[event.where.node].edit = event.config.edit;
    restored_ |= event.restored ? mask_of(event.where.node) : 0;
    nodes_[event.where.node].file = nodes_[event.where.node].last_file =
        combine(event.config.identity(), event.config.edit);
    if (std::exchange(nodes_[event.where.node].listed, event.config.listed) !=
        event.config.listed) {
        on_cause(event.where);
    }
}

void ConfigConvergence::on(const ConfigStep& event) {
    if (event.kind == ConfigStep::Kind::kOverruled) {
        const bool torn = event.file.edit != 0 && event.file.listed == 0;
        overrules_rival_ = torn || unconfirmed_rivals_.contains(event.file.edit);
    } else if (event.kind == ConfigStep::Kind::kWritten) {
        const auto base = unconfirmed_rivals_.find(event.before.edit);
        if (std::exchange(writes_rival_, false)) {
            unconfirmed_rivals_[event.file.edit] = event.file.edit;
        } else if (base != unconfirmed_rivals_.end()) {
            unconfirmed_rivals_[event.file.edit] = base->second;
        }
    } else if (event.kind == ConfigStep::Kind::kFetched && event.saved &&
               !event.file.same_votes(event.before) && healed_ &&
               ++edits_undone_ <= nodes_.size()) {
        looks_in_vain_ = 0;  // the last resort has acted in place of a command
    }
}

// Without cfsd, a host that has missed an edit may make another one of the same version.
bool ConfigConvergence::runs_unconfirmed() const {
    const std::uint32_t last = confirmed_by_.empty() ? 1 : confirmed_by_.rbegin()->first.first;
    return std::ranges::any_of(nodes_, [&](const Node& node) {
        const auto is_twin = [&node](const auto& each) {
            return each.first.first == node.version && each.first.second != node.file;
        };
        return node.version >= last && (!confirmed_by_.contains({node.version, node.file}) ||
                                        std::ranges::any_of(confirmed_by_, is_twin));
    });
}

const char* ConfigConvergence::excuse() const {
    if (!sends_config_) {
        return "a ring without secauth";
    }
    if (sleeps_ && overridden_) {
        return "overridden sleepers";
    }
    // The last step of a wake gives the others a majority. If the keeper is gone by then, that file
    // is forced, and a restored keeper cannot tell it from an override's.
    for (std::uint32_t index = 0; sleeps_ && restored_ != 0 && index < nodes_.size(); ++index) {
        const Node& node = nodes_[index];
        if ((restored_ & mask_of(index)) == 0 && node.quorate &&
            !confirmed_by_.contains({node.version, node.file})) {
            return "a restored node beside a forced file";
        }
    }
    if (rival_ != 0 || overrules_rival_) {
        return "an edit without a majority";
    }
    return !has_cfsd_ && (repairs_draft_ || runs_unconfirmed()) ? "an unconfirmed file without cfsd"
                                                                : nullptr;
}

void ConfigConvergence::on_confirmed(const QuorumInput& event) {
    const std::uint64_t file = nodes_[event.where.node].file;
    nodes_[event.where.node].confirmed = {event.value, file};
    confirmed_by_[{event.value, file}] |= mask_of(event.where.node);
    if (const auto found = unconfirmed_rivals_.find(nodes_[event.where.node].edit);
        found != unconfirmed_rivals_.end()) {
        std::erase_if(unconfirmed_rivals_,
                      [rival = found->second](const auto& each) { return each.second == rival; });
    }
    const auto has_it = [file](const Node& node) {
        return node.last_file == 0 || node.last_file == file;
    };
    if (event.value >= rival_) {
        rival_writers_ &= event.value == rival_ ? ~mask_of(event.where.node) : 0;
    }
    if (event.value >= rival_ && rival_writers_ == 0 && commands_ == 0 &&
        std::ranges::all_of(nodes_, has_it)) {
        rival_ = 0;
        rivals_.clear();
    }
}

// The files that the command has written excuse nothing once it has ended.
void ConfigConvergence::on_device_removed(const QuorumInput& event) {
    rival_ = 0;
    rival_writers_ = 0;
    std::erase_if(unconfirmed_rivals_,
                  [&](const auto& each) { return each.first == nodes_[event.where.node].edit; });
    for (auto& [version, writers] : rivals_) {
        writers &= version > event.value ? ~mask_of(event.where.node) : writers;
        rival_ = writers != 0 ? version : rival_;
        rival_writers_ |= writers;
    }
}

void ConfigConvergence::on_remedy(const QuorumInput& event) {
    constexpr std::uint32_t kLeave = 3;
    constexpr std::uint32_t kWake = 5;  // the side that was kept may lack a wake
    looks_in_vain_ = 0;
    repairs_draft_ = repairs_draft_ || runs_unconfirmed();
    if (excuse() == nullptr && event.value != kLeave && !(event.value == kWake && side_chosen_)) {
        violate(event.where, "K3", "a command is needed although every edit had a majority");
    }
    overrules_rival_ = false;
    // Among three or more rivals, a node may first be given a file that loses later.
    if (++commands_ > 2 * nodes_.size()) {
        violate(event.where, "K1", "the commands that the nodes name do not end the difference");
    }
}

void ConfigConvergence::on(const QuorumInput& event) {
    using Kind = QuorumInput::Kind;
    if (event.kind == Kind::kFaultsEnd) {
        healed_ = true;
        applies("K3", excuse());
        on_cause(event.where);
    } else if (event.kind == Kind::kOverride) {
        may_part_ = overridden_ = true;
    } else if (event.kind == Kind::kRivalEdit) {
        writes_rival_ = true;
        rival_ = std::max(rival_, event.value);
        rival_writers_ |= mask_of(event.where.node);
        rivals_[event.value] |= mask_of(event.where.node);
    } else if (event.kind == Kind::kDeviceRemoved) {
        on_device_removed(event);
    } else if (event.kind == Kind::kConfirmed) {
        on_confirmed(event);
    } else if (event.kind == Kind::kRecordLost) {
        confirmed_by_[nodes_[event.where.node].confirmed] &= ~mask_of(event.where.node);
        std::erase_if(confirmed_by_, [](const auto& entry) { return entry.second == 0; });
    } else if (event.kind == Kind::kRemedy) {
        on_remedy(event);
    } else if (event.kind == Kind::kNoRemedy && ++looks_in_vain_ > 1) {
        violate(event.where, "K1", "the nodes have not converged, and none names a command");
    }
}

void ConfigConvergence::on(const QuorumView& event) {
    if (!event.synchronising) {
        nodes_[event.where.node].quorate = event.quorate;
    }
}

void ConfigConvergence::on(const FilesFailed& event) {
    const bool replaced = event.fate == DiskFate::kCloned || event.fate == DiskFate::kLost;
    restored_ |= replaced ? mask_of(event.where.node) : 0;
}

void ConfigConvergence::on(const FileStatus& event) {
    const NodeMask self = mask_of(event.where.node);
    if ((restored_ & self) != 0 && event.status->obstacle == cfs::Obstacle::kNone) {
        restored_ &= ~self;
        may_part_ = may_part_ || event.status->members.size() < nodes_.size();
    }
}

void ConfigConvergence::on(const FileSideChosen& event) {
    side_chosen_ = true;
    if (!may_part_) {
        violate(event.where, "K3", "a choice between two histories is needed after sleeping");
    }
}

void ConfigConvergence::on(const Configured& event) {
    if (!event.regular) {
        return;
    }
    Node& node = nodes_[event.where.node];
    const NodeMask before = std::exchange(node.members, event.members);
    const bool grows = (before & ~event.members) == 0 && before != event.members;
    if (healed_ && node.quorate && !grows && event.where.at > last_cause_ + bound_) {
        violate(event.where, "K2",
                "the quorate ring of " + members_text(before) + " became one of " +
                    members_text(event.members) + " without a fault");
    }
}

}  // namespace sim
