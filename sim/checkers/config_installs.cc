#include "sim/checkers/config_installs.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "sim/checkers/overruled_edit.h"
#include "sim/trace/config_record.h"
#include "totem/core/text.h"

namespace sim {

void ConfigInstalls::on(const ConfigLoaded& event) {
    nodes_[event.where.node].file = event.config;
    loaded_by_[event.config.edit] |= mask_of(event.where.node);
}

void ConfigInstalls::on(const QuorumInput& event) {
    if (event.kind == QuorumInput::Kind::kConfirmed) {
        confirmed_.insert(nodes_[event.where.node].file.edit);
    }
}

void ConfigInstalls::on(const FileAsked& event) {
    if (event.what && event.what->name == "corosync.conf") {
        std::string written;
        std::ranges::transform(event.what->data, std::back_inserter(written),
                               [](std::byte byte) { return static_cast<char>(byte); });
        tickets_.emplace(written, event.ticket);
    }
}

void ConfigInstalls::on(const ConfigStep& event) {
    if (event.kind == ConfigStep::Kind::kWritten) {
        parents_[event.file.edit] = event.before.edit;
        if (event.overridden) {
            overridden_.insert(event.file.edit);
        }
    } else if (event.kind == ConfigStep::Kind::kInstalled && applies("K8")) {
        check_installed(event);
    } else if (event.kind == ConfigStep::Kind::kFetched && applies("K8")) {
        check_fetched(event);
    }
}

// By the votes of then or of now. Under an override, those say little.
bool ConfigInstalls::is_durable(std::uint64_t ticket, std::uint32_t node) const {
    const auto ref = files_->turn(ticket, node);
    if (!ref) {
        return false;
    }
    const NodeMask disks = files_->holders(*ref) | files_->former_holders(*ref);
    const FileLedger::Step& step = files_->step(*ref);
    return step.quorum->may_suffice(disks) || files_->may_suffice(node, disks) ||
           (step.overridden && disks != 0);
}

bool ConfigInstalls::builds_on(std::uint32_t edit, std::uint32_t earlier) const {
    while (edit > earlier && parents_.contains(edit)) {
        edit = parents_.at(edit);
    }
    return edit == earlier;
}

void ConfigInstalls::check_installed(const ConfigStep& event) {
    replaced_by_cfsd_.emplace(event.before.edit, event.file.edit);
    if (event.file.version < event.before.version) {
        violate(event.where, "K8",
                totem::text("cfsd has replaced version {} by {}", event.before.version,
                            event.file.version));
    }
    // Two writes in place can leave a text that nobody has written.
    const auto [first, last] = tickets_.equal_range(event.text);
    const auto durable = [&](const auto& write) {
        return is_durable(write.second, event.where.node);
    };
    if (first != last && std::none_of(first, last, durable)) {
        violate(event.where, "K8", "cfsd has installed a file that no replica quorum has stored");
    }
}

bool ConfigInstalls::may_be_last_resort(const ConfigStep& fetch) const {
    const auto has_quorum_by_it = [&fetch](const Node& other) {
        return other.view.quorate && other.file.edit == fetch.file.edit;
    };
    return !confirmed_.contains(nodes_[fetch.where.node].file.edit) &&
           std::ranges::any_of(nodes_, has_quorum_by_it);
}

void ConfigInstalls::check_fetched(const ConfigStep& event) {
    const Node& node = nodes_[event.where.node];
    const NodeMask members = node.view.members;
    const bool in_service = node.view.quorate && !node.view.synchronising &&
                            2 * node.file.votes_of(members) > node.file.total() &&
                            (node.file.keepers & members) == 0;
    const bool overruled =
        gives_up_own_votes(event, members) &&
        (!builds_on(event.file.edit, node.file.edit) || may_be_last_resort(event));
    if (in_service && !overruled && (loaded_by_[event.file.edit] & members) == 0) {
        violate(event.where, "K8",
                "the majority of " + members_text(members) + " has taken a file from outside");
    }
    const std::uint32_t replaced = event.before.edit;
    const auto led_here = [&](const auto& replacement) {
        return replacement.first == replaced && builds_on(event.file.edit, replacement.second);
    };
    if (!event.saved && overridden_.contains(replaced) && node.file.edit == replaced &&
        !builds_on(event.file.edit, replaced) &&
        std::ranges::none_of(replaced_by_cfsd_, led_here)) {
        violate(event.where, "K8", "a fetched file has replaced an edit, and left no copy of it");
    }
}

}  // namespace sim
