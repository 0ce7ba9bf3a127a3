#include "sim/checkers/dropped_device.h"

#include <algorithm>
#include <string>

#include "sim/checkers/overruled_edit.h"
#include "sim/trace/config_record.h"
#include "sim/trace/promise_record.h"

namespace sim {

namespace {

// The manual's 60 s, less what the fastest clock gains.
constexpr Duration kShortLoss = std::chrono::seconds(54);

bool has_majority_of_nodes(const ClusterConfig& file, NodeMask members) {
    return 2 * file.votes_of(members) > file.node_votes();
}

// And without an override.
bool is_quorate_beside_device(const ClusterConfig& file, const QuorumView& view) {
    return file.device_votes != 0 && view.quorate && !view.synchronising &&
           view.expected >= file.total();
}

}  // namespace

DroppedDevice::DroppedDevice(Findings& findings, const Options& options)
    : Checker("dropped-device", findings),
      nodes_(options.nodes),
      bound_(formation_bound(options) + 2 * options.quorum.arbiter_timeout()),
      sends_config_(options.sends_config) {}

void DroppedDevice::on(const Failed& event) {
    const std::uint32_t edit = nodes_[event.where.node].file.edit;
    if ((slow_syncs_ & mask_of(event.where.node)) != 0 && !confirmed_.contains(edit)) {
        unsynced_.insert(edit);
    }
    nodes_[event.where.node] = {};
    last_cause_ = event.where.at;
}

// The end of a cut costs no quorum.
void DroppedDevice::on(const FaultChanged& event) {
    if (event.begins || !event.fault->is<fault::Cut>()) {
        last_cause_ = event.where.at;
    }
    if (const auto* slow = event.fault->as<fault::UnsyncedConfig>()) {
        slow_syncs_ = event.begins ? slow_syncs_ | slow->nodes : slow_syncs_ & ~slow->nodes;
    }
}

void DroppedDevice::on(const ConfigLoaded& event) {
    Node& node = nodes_[event.where.node];
    node.gave_way = node.gave_way && node.file.edit == event.config.edit;
    node.file = event.config;
    if (!event.reload && !loaded_by_.contains(event.config.edit)) {
        first_read_.insert(event.config.edit);
    }
    loaded_by_[event.config.edit] |= mask_of(event.where.node);
}

bool DroppedDevice::builds_on(std::uint32_t edit, std::uint32_t earlier) const {
    while (edit > earlier && parents_.contains(edit)) {
        edit = parents_.at(edit);
    }
    return edit == earlier;
}

bool DroppedDevice::drops_device(std::uint32_t edit, const ClusterConfig& earlier) const {
    return earlier.device_votes != 0 &&
           std::ranges::any_of(without_device_, [&](std::uint32_t between) {
               return builds_on(edit, between) && builds_on(between, earlier.edit);
           });
}

bool DroppedDevice::has_worked_beside_successor(const Node& node) const {
    for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
        if (node.view.quorate && (node.kept_since & ~node.view.members & mask_of(other)) != 0 &&
            drops_device(nodes_[other].file.edit, node.file)) {
            return true;
        }
    }
    return false;
}

void DroppedDevice::on(const ConfigStep& event) {
    if (event.kind == ConfigStep::Kind::kWritten) {
        parents_[event.file.edit] = event.before.edit;
        if (event.file.device_removed) {
            without_device_.insert(event.file.edit);
        }
    } else if (event.kind == ConfigStep::Kind::kFetched) {
        check_fetched(event);
    }
}

void DroppedDevice::check_fetched(const ConfigStep& event) {
    const Node& node = nodes_[event.where.node];
    const NodeMask members = node.view.members;
    const NodeMask donors = loaded_by_[event.file.edit];
    const bool overruled =
        gives_up_own_votes(event, members) && !builds_on(event.file.edit, node.file.edit);
    if (!is_quorate_beside_device(node.file, node.view) || overruled || (donors & members) != 0 ||
        !applies("K8")) {
        return;
    }
    const std::string taken =
        "the quorate ring of " + members_text(members) + " has taken a file from outside";
    if (has_majority_of_nodes(node.file, members) || !drops_device(event.file.edit, node.file)) {
        violate(event.where, "K8", taken);
    } else if ((node.kept_since & donors) != 0 && (members & ~event.file.listed) != 0) {
        violate(event.where, "K8", taken + ", which removes a member that has worked all along");
    }
}

void DroppedDevice::on(const QuorumView& event) {
    Node& node = nodes_[event.where.node];
    const bool undisturbed = event.where.at > last_cause_ + bound_;
    const bool same_ring = event.node_ring == node.view.node_ring;
    node.gave_way = !event.quorate && same_ring &&
                    (node.gave_way || (undisturbed && has_worked_beside_successor(node)));
    if (event.quorate) {
        const bool kept = node.view.quorate || event.where.at - node.lost_at < kShortLoss;
        node.kept_since = (kept ? node.kept_since : 0) | event.members;
    } else if (node.view.quorate) {
        node.lost_at = event.where.at;
    }
    node.view = event;
}

void DroppedDevice::on(const QuorumInput& event) {
    using Kind = QuorumInput::Kind;
    const std::uint32_t node = event.where.node;
    if (event.kind == Kind::kRivalEdit) {
        rivals_.emplace(event.value, node);
    } else if (event.kind == Kind::kConfirmed) {
        confirmed_.insert(nodes_[node].file.edit);
    } else if (event.kind == Kind::kDeviceRemoved) {
        removal_ = nodes_[node].file.edit;
        std::erase_if(rivals_, [&](const auto& rival) {
            return rival.first > event.value && rival.second == node;
        });
    } else if ((event.kind == Kind::kRemedy || event.kind == Kind::kNoRemedy) && !looked_) {
        looked_ = true;
        check_rings(event.where);
    }
}

void DroppedDevice::check_rings(const Where& where) {
    for (const Node& node : nodes_) {
        const NodeMask members = node.view.members;
        if (node.gave_way) {
            violate(where, "K2",
                    "the ring of " + members_text(members) +
                        " had worked all along, and has lost quorum to a file without the device");
        }
        const auto outlives_it = [&](const Node& other) {
            // No draft removes a node.
            const bool is_draft =
                first_read_.contains(other.file.edit) && !confirmed_.contains(other.file.edit);
            return other.view.quorate && (other.view.members & members) == 0 &&
                   !(is_draft && (other.file.listed & members) == 0) &&
                   builds_on(other.file.edit, removal_.value_or(0));
        };
        if (removal_ && sends_config_ && is_quorate_beside_device(node.file, node.view) &&
            !has_majority_of_nodes(node.file, members) && drops_device(*removal_, node.file) &&
            std::ranges::any_of(nodes_, outlives_it)) {
            violate(where, "Q15",
                    "the device keeps " + members_text(members) +
                        " quorate beside the ring that has removed it");
        }
    }
}

void DroppedDevice::on(const Settled& event) {
    if (removal_ && rivals_.empty() && sends_config_ &&
        (!unsynced_.contains(*removal_) || confirmed_.contains(*removal_)) &&
        !builds_on(nodes_[event.where.node].file.edit, *removal_)) {
        violate(event.where, "K1", "the removal of the device has been undone");
    }
}

}  // namespace sim
