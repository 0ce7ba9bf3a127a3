#include "cfs/core/config/config_file.h"

#include <algorithm>

#include "cfs/core/tree/operation.h"
#include "totem/config/editor.h"
#include "totem/core/check.h"
#include "totem/core/text.h"
#include "totem/core/votes.h"

namespace cfs {

namespace config = totem::config;

namespace {

// A database outlives the cluster that it was made in, and nobody renames a running one.
std::string other_cluster(const config::LoadResult& tree, const config::LoadResult& host) {
    const std::string theirs = tree.draft ? tree.draft->totem.cluster_name : std::string();
    const std::string ours = host.draft ? host.draft->totem.cluster_name : std::string();
    return theirs.empty() || ours.empty() || theirs == ours
               ? std::string()
               : "of cluster '" + theirs + "', and this node is in '" + ours + "'";
}

// Running members that `wanted` drops cannot load it. With a majority they would go on alone.
std::string splits_cluster(const config::LoadResult& wanted, const config::LoadResult& present,
                           const std::vector<NodeId>& members) {
    if (!wanted.draft || !present.draft) {
        return {};
    }
    const auto& kept = wanted.draft->nodes;
    const auto id = &config::NodeConfig::nodeid;
    if (kept.empty() || std::ranges::contains(kept, 0U, id)) {
        return {};  // only the host can tell which nodes those are
    }
    std::uint64_t total = 0;
    std::uint64_t dropped = 0;
    std::vector<std::string> names;
    for (const config::NodeConfig& node : present.draft->nodes) {
        total += node.quorum_votes;
        if (std::ranges::contains(members, NodeId{node.nodeid}) &&
            !std::ranges::contains(kept, node.nodeid, id)) {
            dropped += node.quorum_votes;
            names.emplace_back(std::to_string(node.nodeid));
        }
    }
    // A half has no quorum by itself, and reconfig/change lets it be removed.
    return totem::Votes{dropped, total}.is_majority(totem::Tie::kLoses)
               ? "it removes running nodes that have quorum by themselves: " + totem::joined(names)
               : std::string();
}

bool has_device(const config::LoadResult& file) {
    return file.draft && !file.draft->quorum.device.model.empty();
}

// The survivor of a pair may write under an override. If it lost power now, and this file were a
// draft, the other node would keep the device and the only quorum. The host's own file may have
// lost the device earlier, since that can be the only way to write the tree.
bool drops_device(const InstallFacts& facts, const config::LoadResult& wanted,
                  const config::LoadResult& present) {
    return !has_device(wanted) &&
           (has_device(present) || has_device(config::parse(facts.last_copy, "corosync.conf")));
}

bool is_outbid(const UpdateFacts& facts) {
    return facts.saved.version != 0 && facts.content != facts.saved.content &&
           config_version_of(facts.tree).value_or(0) <= facts.saved.version;
}

// A version that the tree has had before was either discarded, or replaced by an administrator.
bool may_take(const UpdateFacts& facts, std::uint64_t running) {
    return facts.lowest && (running > facts.highest_seen || running <= facts.saved.version) &&
           running > config_version_of(facts.tree).value_or(running);
}

std::optional<TreeUpdate> taken_from_hosts(const UpdateFacts& facts) {
    const MemberConfig& first = facts.hosts.front();
    const bool agree = std::ranges::all_of(facts.hosts, [&](const MemberConfig& host) {
        return host.text == first.text && host.running == first.running;
    });
    // The edit of one host is a draft, which the tree would carry to the others.
    const auto tree = config::parse(facts.tree, "corosync.conf").draft;
    const bool draft = facts.hosts.size() == 1 && tree && tree->nodes.size() != 1;
    if (!facts.complete || !agree || draft || config_version_of(first.text) != first.running ||
        !may_take(facts, first.running)) {
        return std::nullopt;
    }
    return TreeUpdate{first.running, first.text, true};
}

std::optional<TreeUpdate> raised_above_saved(const UpdateFacts& facts) {
    config::ConfigEditor editor(facts.tree);
    const std::uint64_t version = editor.raise_version(facts.saved.version);
    const auto edited = editor.text();
    if (!is_outbid(facts) || !edited || version <= facts.saved.version) {
        return std::nullopt;
    }
    return TreeUpdate{version, *edited, false};
}

}  // namespace

std::string text_of(const Entry& file) {
    std::string text(file.content.size(), '\0');
    file.content.read(0, std::as_writable_bytes(std::span(text)));
    return text;
}

std::optional<std::uint64_t> config_version_of(const config::LoadResult& file) {
    if (!file.draft || file.draft->find("totem.config_version") == nullptr) {
        return std::nullopt;
    }
    return file.draft->totem.config_version;
}

std::optional<std::uint64_t> config_version_of(std::string_view text) {
    return config_version_of(config::parse(text, "corosync.conf"));
}

std::uint64_t config_version_in(const TreeView& tree) {
    const EntryRef file = tree.child(kRootInode, "corosync.conf");
    return file ? config_version_of(text_of(*file)).value_or(0) : 0;
}

bool goes_on_without(const config::LoadResult& file, NodeId node) {
    return file.draft && file.draft->nodes.size() > 1 &&
           std::ranges::all_of(file.draft->nodes, [node](const config::NodeConfig& listed) {
               return listed.nodeid != 0 && NodeId{listed.nodeid} != node;
           });
}

std::string strange_cluster(std::string_view tree, std::string_view host) {
    const auto before = config::parse(tree, "corosync.conf");
    const auto after = config::parse(host, "corosync.conf");
    const auto same = [](const config::NodeConfig& a, const config::NodeConfig& b) {
        return a.nodeid == b.nodeid && a.name == b.name;
    };
    const bool renamed = before.draft && after.draft &&
                         std::ranges::is_permutation(before.draft->nodes, after.draft->nodes, same);
    return renamed ? std::string() : other_cluster(before, after);
}

InstallVerdict decide_install(const InstallFacts& facts) {
    return decide_install(facts, config::parse(facts.tree, "corosync.conf"),
                          config::parse(facts.host.value_or(""), "corosync.conf"));
}

InstallVerdict decide_install(const InstallFacts& facts, const config::LoadResult& wanted,
                              const config::LoadResult& present) {
    using Action = InstallVerdict::Action;
    const std::uint64_t version = config_version_of(present).value_or(0);
    const std::uint64_t fresh = config_version_of(wanted).value_or(0);
    if (facts.repair_only && present.config && !facts.fails_host_checks) {
        return {facts.host == facts.tree ? Action::kFound : Action::kKeep};
    }
    if (wanted.draft && fresh == 0) {
        return {Action::kRefuse, "it has no totem.config_version"};
    }
    if (!facts.host || facts.host == facts.tree) {
        return {facts.host ? Action::kFound : Action::kInstall, {}, facts.regular};
    }
    if (const std::string other = other_cluster(wanted, present); !other.empty()) {
        return {Action::kRefuse, "it is " + other};
    }
    // The host may have copied a file that was still being written.
    const bool is_copy = facts.host == facts.last_copy || facts.tree.starts_with(*facts.host);
    // An edit by hand stays, unless the ring daemon could start only with the tree's file.
    const bool may_replace = is_copy || (facts.repair_only && wanted.config);
    if (wanted.draft && (fresh < version || (fresh == version && !may_replace))) {
        return {Action::kRefuse,
                totem::text(
                    "its totem.config_version must be above {}. pvecm config apply FILE raises it",
                    version)};
    }
    const std::string split = splits_cluster(wanted, present, facts.members);
    return {split.empty() ? Action::kInstall : Action::kWait, split,
            facts.regular || drops_device(facts, wanted, present)};
}

bool may_update(const UpdateFacts& facts, std::uint64_t running) {
    return is_outbid(facts) || may_take(facts, running);
}

std::optional<TreeUpdate> decide_update(const UpdateFacts& facts) {
    TOTEM_CHECK(!facts.hosts.empty());
    const std::uint64_t version = config_version_of(facts.tree).value_or(0);
    const bool left_behind = std::ranges::all_of(facts.hosts, [&](const MemberConfig& host) {
        return host.text != facts.tree && config_version_of(host.text) >= version;
    });
    auto update = left_behind ? taken_from_hosts(facts) : raised_above_saved(facts);
    if (update && std::max(update->text.size(), facts.tree.size()) > kOperationDataMax) {
        update.reset();  // one write could not replace the file
    }
    return update;
}

}  // namespace cfs
