#include "pvecm/change/observe.h"

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>

#include "pvecm/cfsd.h"
#include "pvecm/config_change.h"
#include "pvecm/remote/message.h"
#include "totem/config/device.h"
#include "totem/config/quorum_check.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace pvecm {

namespace change = reconfig::change;
namespace config = totem::config;

namespace {

// Not an object if the filesystem has no such file, as pmxcfs has not.
nlohmann::json replica_status(const Context& context) {
    std::ifstream file(Cfsd(context).mount() + "/.status");
    return nlohmann::json::parse(file, nullptr, false);
}

bool status_lists(const nlohmann::json& status, const char* field, totem::NodeId node) {
    const auto nodes = status.value(field, nlohmann::json::array());
    return std::ranges::any_of(nodes, [&](const auto& each) { return each == raw(node); });
}

std::optional<std::uint64_t> number_at(const MapKeys& keys, const std::string& key) {
    const auto found = keys.find(key);
    return found == keys.end() ? std::nullopt : totem::parse_number<std::uint64_t>(found->second);
}

std::set<totem::LinkId> working_links(const MapKeys& paths, bool knet, totem::NodeId node) {
    std::set<totem::LinkId> links;
    for (std::uint8_t link = 0; link <= config::kLinkMax; ++link) {
        const auto found =
            paths.find(totem::text("{}{}.link{}{}", knet ? "stats.knet.node" : "stats.path.node",
                                   raw(node), link, knet ? ".connected" : ".state"));
        if (found != paths.end() &&
            (found->second == "up" || found->second == "degraded" || found->second == "1")) {
            links.insert(totem::LinkId{link});
        }
    }
    return links;
}

totem::NodeId tie_break_of(const config::ClusterConfig& file, const change::Layout& layout) {
    const config::TieBreaker rule = config::effective_tie_breaker(file);
    if (rule.kind == config::TieBreaker::Kind::kHighest) {
        return layout.nodes.rbegin()->first;
    }
    return rule.nodes.empty() ? totem::kNoNode : rule.nodes.front();
}

}  // namespace

change::Layout layout_of(Context& context, const std::string& text) {
    const auto verdict =
        examine_for_cluster(candidate_of(context, text, "corosync.conf"), resolve_options());
    change::Layout layout;
    if (!verdict.resolved || verdict.config->nodes.empty() || verdict.config->nodes_are_members) {
        return layout;
    }
    for (const config::ResolvedNode& node : verdict.resolved->nodes) {
        change::Node& entry = layout.nodes[node.id];
        entry.votes = node.votes;
        entry.asleep = verdict.config->nodes.at(node.pos).asleep;
        entry.own_votes = verdict.config->nodes.at(node.pos).own_votes;
        for (std::size_t i = 0; i < node.addresses.size(); ++i) {
            entry.addresses[verdict.resolved->links[i].number] =
                node.addresses[i].without_scope().to_string();
        }
    }
    const config::QuorumConfig& quorum = verdict.config->quorum;
    layout.device_votes = quorum.device.model.empty() ? 0 : effective_device_votes(*verdict.config);
    layout.expected_votes = quorum.expected_votes.value_or(0);
    layout.two_node = quorum.two_node;
    layout.tie_break = tie_break_of(*verdict.config, layout);
    layout.ffsplit = device_kind(*verdict.config) == config::DeviceKind::kFfsplit;
    return layout;
}

Result<change::Observation> observe(Context& context, const config::ClusterConfig& running) {
    // In this order, so that the votes are at least as new as the versions.
    const auto versions = context.cluster.keys("runtime.members.");
    const auto view = context.cluster.look();
    if (!view) {
        return std::unexpected{view.error().text};
    }
    const bool knet = running.totem.transport == config::Transport::kKnet;
    const auto paths = context.cluster.keys(knet ? "stats.knet." : "stats.path.");
    if (!versions) {
        return std::unexpected{versions.error().text};
    }
    const nlohmann::json files = replica_status(context);
    const bool lowered = view->sums.highest_expected < view->configured_votes;
    change::Observation seen{
        .self = view->self,
        .quorate = view->quorate,
        .writable = files.is_object() ? files.value("writable", false) : view->quorate,
        .sealed = running.totem.secauth,
        .device_voting = (view->sums.flags & totemctl::kDeviceCastsVote) != 0,
        .lowered_to = lowered ? view->sums.highest_expected : 0,
        .expected = view->sums.highest_expected,
        .auto_tie_breaker = (view->sums.flags & totemctl::kAutoTieBreaker) != 0};
    if (files.is_object() && files.contains("epoch_votes")) {
        seen.epoch_votes = files.value("override", false) ? 0 : files.value("epoch_votes", 0U);
    }
    const bool waits = (view->sums.flags & totemctl::kWaitForAll) != 0;
    if (running.quorum.wait_for_all.has_value() || waits != running.quorum.two_node) {
        seen.wait_for_all = waits;
    }
    std::uint64_t node_votes = 0;
    for (const Member& member : view->members) {
        node_votes += member.votes;
    }
    const bool by_device = seen.device_voting && node_votes < view->sums.threshold;
    for (const Member& member : view->members) {
        const std::string prefix = totem::text("runtime.members.{}", raw(member.id));
        seen.members[member.id] = {
            .running = number_at(*versions, prefix + ".config_version").value_or(0),
            .stored = number_at(*versions, prefix + ".config_stored_version"),
            .replica = !files.is_object() || (status_lists(files, "synced", member.id) &&
                                              !status_lists(files, "lagging", member.id)),
            .links = working_links(paths ? *paths : MapKeys{}, knet, member.id),
            .lacks_device_vote = by_device && (member.flags & totemctl::kDeviceCastsVote) == 0 &&
                                 files.is_object() && status_lists(files, "members", member.id)};
    }
    return seen;
}

bool in_local_mode(const Context& context) {
    const nlohmann::json files = replica_status(context);
    return files.is_object() && files.value("local", false);
}

}  // namespace pvecm
