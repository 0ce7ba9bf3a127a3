#include "pvecm/membership/node_list.h"

#include <algorithm>
#include <ostream>
#include <utility>

#include "pvecm/change/staged_change.h"
#include "pvecm/lowered_votes.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/sleep/sleep_change.h"
#include "totem/host/history.h"
#include "totem/process/wait_until.h"

namespace pvecm::membership {

using totem::config::NodeConfig;

namespace {

// The ring daemons of nodes that the running list has and the file has not.
void end_removed_members(Context& context) {
    const auto view = context.cluster.look();
    const auto file = read_shared_config(context);
    if (!view || !file) {
        return;  // the reload excludes them anyway
    }
    for (const ListedNode& running : view->listed) {
        const auto id = totem::raw(running.id);
        const bool stays = std::ranges::any_of(file->config.nodes, [&](const NodeConfig& node) {
            return id_of(context.host, file->config, node) == id;
        });
        if (stays || running.id == view->self || !is_member(*view, id)) {
            continue;
        }
        if (const auto done = context.cluster.kill_node(running.id); !done) {
            context.err << done.error().text << '\n';
        }
    }
}

Result<void> wait_for_rest(Context& context, std::uint32_t removed) {
    std::optional<View> view;
    bool reloaded = false;
    const auto settled = [&] {
        auto now = context.cluster.look();
        view = now ? std::optional{std::move(*now)} : std::nullopt;
        if (!view || is_member(*view, removed)) {
            return false;
        }
        // The votes of a node that was still a member at the reload stay expected until the next.
        if (!reloaded && view->sums.highest_expected > view->configured_votes) {
            reloaded = context.cluster.reload().has_value();
        }
        return view->sums.highest_expected <= view->configured_votes;
    };
    static_cast<void>(totem::process::wait_until(settled, std::chrono::seconds{15}));
    if (view && !view->quorate) {
        context.err << "the node is removed, but the cluster has no quorum: see pvecm status\n";
        return {};
    }
    return wait_writable(context);
}

Result<void> unlist_node(Context& context, const Removal& removal) {
    StagedChange change{context, removal_subject(removal.given)};
    auto draft = ConfigChange::begin(context);
    const auto view = draft ? view_of_cluster(context) : std::unexpected{draft.error()};
    if (!view) {
        return std::unexpected{view.error()};
    }
    const NodeConfig* node = find_node(draft->config(), removal.node);
    const std::string name = node != nullptr && !node->name.empty() ? node->name : removal.node;
    const std::uint32_t id = node != nullptr ? id_of(context.host, draft->config(), *node) : 0;
    StagedChange::Options options{.request = {.written = node == nullptr}};
    if (node != nullptr) {
        remove_entry(draft->editor(), draft->config(), *node);
        options.request.off.assign(removal.is_off ? 1 : 0, totem::NodeId{id});
        options.after_write = [&] {
            context.host.log("deleting node " + name + " from cluster");
            end_removed_members(context);
        };
    } else {
        end_removed_members(context);
    }
    auto done = change.plan(*draft, std::move(options));
    done = done ? change.run() : done;
    done = !done || totem::NodeId{id} == view->self ? done : wait_for_rest(context, id);
    if (done && removal.remove_directory && is_node_name(name)) {
        done = remove_node_directory(context, name);
    }
    if (done) {
        change.finish();
    }
    return done;
}

}  // namespace

std::string not_in_cluster_text(const Context& context) {
    const bool example = read_text(context.config.path()).has_value();
    return "Error: Corosync config '" + context.config.path() +
           (example ? "' is only Debian's example" : "' does not exist") +
           " - is this node part of a cluster?";
}

Result<View> view_of_cluster(Context& context) {
    if (!context.config.exists()) {
        return std::unexpected{not_in_cluster_text(context)};
    }
    auto view = context.cluster.look();
    if (!view) {
        return std::unexpected{view.error().text};
    }
    return std::move(*view);
}

bool is_member(const View& view, std::uint32_t id) {
    return std::ranges::contains(view.members, totem::NodeId{id}, &Member::id);
}

Result<ConfigFile> parse_config(std::string text) {
    auto loaded = totem::host::parse_on_host(text, "corosync.conf", {});
    if (!loaded.draft) {
        return std::unexpected{to_string(loaded.problems.front())};
    }
    return ConfigFile{std::move(text), std::move(*loaded.draft)};
}

Result<ConfigFile> read_shared_config(const Context& context) {
    auto text = read_text(context.shared_config_path);
    if (!text) {
        return std::unexpected{text.error() + "\nIs cfsd running? systemctl status cfsd"};
    }
    return parse_config(std::move(*text));
}

bool only_missing_node(const View& view, std::uint32_t id) {
    const auto missing = missing_nodes(view);
    return !view.quorate && missing.size() == 1 && totem::raw(missing.front().id) == id &&
           std::ranges::any_of(view.members, [](const Member& one) { return one.votes != 0; });
}

std::string removal_subject(const std::string& node) { return "delnode " + node; }

Result<void> remove_node(Context& context, const Removal& removal) {
    const auto file = read_shared_config(context);
    const NodeConfig* node = file ? find_node(file->config, removal.node) : nullptr;
    Result<void> done;
    if (node != nullptr) {
        done = hand_over_votes(context, totem::NodeId{id_of(context.host, file->config, *node)});
    }
    done = done ? unlist_node(context, removal) : done;
    return done ? fit_keeper_votes(context, context.out) : done;
}

}  // namespace pvecm::membership
