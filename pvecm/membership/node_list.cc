#include "pvecm/membership/node_list.h"

#include <algorithm>
#include <ostream>
#include <set>
#include <utility>

#include "pvecm/config_change.h"
#include "pvecm/lowered_votes.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/system/wait_until.h"
#include "totem/host/history.h"

namespace pvecm::membership {

using totem::Result;
using totem::Unexpected;
using totem::config::ClusterConfig;
using totem::config::NodeConfig;

namespace {

constexpr std::chrono::seconds kReloadTimeout{30};

std::uint64_t votes_present(const View& view, std::uint32_t except) {
    std::uint64_t votes = 0;
    for (const Member& member : view.members) {
        votes += totem::raw(member.id) == except ? 0 : member.votes;
    }
    return votes;
}

// cfsd needs a majority of the old list too, unless the new list has one node.
Error check_rest_stays_writable(const View& view, const ClusterConfig& config,
                                const NodeConfig& node, std::uint32_t id) {
    std::uint64_t total = 0;
    for (const NodeConfig& listed : config.nodes) {
        total += listed.quorum_votes;
    }
    const std::uint64_t rest = votes_present(view, id);
    if (total == node.quorum_votes) {
        return "no other node has a vote. Give one a vote in corosync.conf first";
    }
    if (!is_member(view, id) || 2 * rest > total || (config.nodes.size() == 2 && rest > 0)) {
        return std::nullopt;
    }
    const auto missing = missing_nodes(view);
    return "without this node, the others would have only " + std::to_string(rest) + " of " +
           votes_text(static_cast<std::uint32_t>(total)) + ". " +
           (missing.empty() ? "Lower its quorum_votes in corosync.conf first"
                            : "First start or remove " + to_string(missing));
}

Error regain_quorum_without(Context& context, const View& view, std::uint32_t id) {
    const auto votes = static_cast<std::uint32_t>(votes_present(view, id));
    if (const auto error = context.cluster.set_expected(votes)) {
        return error->text;
    }
    context.host.log("expected votes set to " + std::to_string(votes) + " by " +
                     context.host.operator_name() + ", to remove " +
                     to_string(missing_nodes(view)));
    return wait_writable(context);
}

// The id of the node that it removed; 0 if that was not listed.
Result<std::uint32_t, std::string> remove_from_file(Context& context, const Removal& removal) {
    const auto lock = lock_node_list(context);
    auto change = lock ? ConfigChange::begin(context) : Unexpected{lock.error()};
    const auto view = change ? view_of_cluster(context) : Unexpected{change.error()};
    if (!view) {
        return Unexpected{view.error()};
    }
    const NodeConfig* node = find_node(change->config(), removal.node);
    const std::string name = node != nullptr && !node->name.empty() ? node->name : removal.node;
    const std::uint32_t id = node != nullptr ? id_of(context.host, change->config(), *node) : 0;
    if (node != nullptr) {
        if (const Error error = check_rest_stays_writable(*view, change->config(), *node, id)) {
            return Unexpected{"cannot remove node '" + name + "': " + *error};
        }
        remove_entry(change->editor(), change->config(), *node);
        if (const auto written = change->commit(); !written) {
            return Unexpected{written.error()};
        }
        context.host.log("deleting node " + name + " from cluster");
    }
    if (removal.remove_directory && is_node_name(name)) {
        if (const Error error = remove_node_directory(context, name)) {
            return Unexpected{*error};
        }
    }
    return id;
}

// The ring daemons of nodes that the running list has and the file has not.
void end_removed_members(Context& context, const View& view, const ClusterConfig& config) {
    for (const ListedNode& running : view.listed) {
        const auto id = totem::raw(running.id);
        const bool stays = std::ranges::any_of(config.nodes, [&](const NodeConfig& node) {
            return id_of(context.host, config, node) == id;
        });
        if (stays || running.id == view.self || !is_member(view, id)) {
            continue;
        }
        if (const auto error = context.cluster.kill_node(running.id)) {
            context.err << error->text << '\n';  // the reload excludes it anyway
        }
    }
}

}  // namespace

Result<ClusterLock, std::string> lock_node_list(Context& context, std::chrono::seconds timeout) {
    if (!std::filesystem::exists(mount_of(context) / ".members")) {
        return Unexpected<std::string>{
            "pve configuration filesystem not mounted\nIs cfsd running? systemctl status cfsd"};
    }
    auto lock = ClusterLock::take({mount_of(context), "nodelist", context.lock_path + ".nodelist"},
                                  context.err, timeout);
    if (lock) {
        return lock;
    }
    if (lock.error().ends_with("timeout")) {
        return Unexpected<std::string>{
            "another node is joining or leaving the cluster: repeat the command when it is done"};
    }
    const auto view = context.cluster.look();
    if (view && !view->quorate) {
        return Unexpected{
            "cluster not ready - no quorum?\nMissing: " + to_string(missing_nodes(*view)) +
            ". Repeat the command when the cluster has quorum"};
    }
    return lock;
}

Result<View, std::string> view_of_cluster(Context& context) {
    if (!context.config.exists()) {
        return Unexpected{"Error: Corosync config '" + context.config.path() +
                          "' does not exist - is this node part of a cluster?"};
    }
    auto view = context.cluster.look();
    if (!view) {
        return Unexpected{view.error().text};
    }
    return std::move(*view);
}

bool is_member(const View& view, std::uint32_t id) {
    return std::ranges::count(view.members, totem::NodeId{id}, &Member::id) != 0;
}

Result<ConfigFile, std::string> parse_config(std::string text) {
    auto loaded = totem::host::parse_on_host(text, "corosync.conf", {});
    if (!loaded.draft) {
        return Unexpected{to_string(loaded.problems.front())};
    }
    return ConfigFile{std::move(text), std::move(*loaded.draft)};
}

Result<ConfigFile, std::string> read_shared_config(const Context& context) {
    auto text = read_text(context.shared_config_path);
    if (!text) {
        return Unexpected{text.error() + "\nIs cfsd running? systemctl status cfsd"};
    }
    return parse_config(std::move(*text));
}

Error wait_for_reload(Context& context) {
    const auto reloaded = [&] {
        const auto file = read_shared_config(context);
        const auto view = context.cluster.look();
        if (!file || !view) {
            return false;
        }
        std::set<std::uint32_t> wanted{0};  // View::listed lacks nodes with automatic ids
        std::set<std::uint32_t> running{0};
        for (const NodeConfig& node : file->config.nodes) {
            wanted.insert(node.nodeid);
        }
        for (const ListedNode& node : view->listed) {
            running.insert(totem::raw(node.id));
        }
        return wanted == running;
    };
    if (wait_until(reloaded, kReloadTimeout)) {
        return std::nullopt;
    }
    return "totemd has not loaded the node list of " + context.shared_config_path +
           ". The logs of cfsd and totemd say why";
}

bool only_missing_node(const View& view, std::uint32_t id) {
    const auto missing = missing_nodes(view);
    return !view.quorate && missing.size() == 1 && totem::raw(missing.front().id) == id &&
           votes_present(view, id) > 0;
}

Error remove_node(Context& context, const Removal& removal) {
    auto view = view_of_cluster(context);
    auto file = view ? read_shared_config(context) : Unexpected{view.error()};
    if (!file) {
        return file.error();
    }
    const NodeConfig* node = find_node(file->config, removal.node);
    const std::uint32_t id = node != nullptr ? id_of(context.host, file->config, *node) : 0;
    Error error;
    if (node == nullptr) {
        end_removed_members(context, *view, file->config);
        error = wait_for_reload(context);
        view = view_of_cluster(context);
        error = !error && view && view->quorate ? wait_writable(context) : error;
    } else if (removal.is_off && only_missing_node(*view, id)) {
        error = regain_quorum_without(context, *view, id);
    }
    const auto removed = error ? Unexpected{*error} : remove_from_file(context, removal);
    view = removed ? view_of_cluster(context) : Unexpected{removed.error()};
    file = view ? read_shared_config(context) : Unexpected{view.error()};
    if (!file) {
        return file.error();
    }
    if (totem::NodeId{*removed} == view->self) {
        return std::nullopt;  // this node's own ring daemon refuses the reload
    }
    end_removed_members(context, *view, file->config);
    return wait_for_reload(context);
}

}  // namespace pvecm::membership
