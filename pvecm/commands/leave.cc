// `pvecm leave` separates this node from its cluster. It keeps its files.
#include <algorithm>
#include <array>
#include <filesystem>
#include <ostream>
#include <set>
#include <system_error>

#include "cfs/core/tree/cluster_id.h"
#include "pvecm/cfsd.h"
#include "pvecm/commands/all.h"
#include "pvecm/config_change.h"
#include "pvecm/local_lock.h"
#include "pvecm/membership/join.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/membership/node_list.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/new_file.h"
#include "pvecm/sleep/sleep_change.h"
#include "totem/config/device.h"
#include "totem/core/quoting.h"
#include "totem/process/wait_until.h"

namespace pvecm {

namespace membership {
namespace {

Error stop_device_daemon(Context& context) {
    if (!context.daemons.is_running(Daemon::kQdevice)) {
        return std::nullopt;
    }
    const Error error = context.daemons.set_enabled(Daemon::kQdevice, false);
    return error ? error : context.daemons.stop(Daemon::kQdevice);
}

// Whether the others know that this node is gone. Without quorum it cannot tell them.
totem::Result<bool> leave_node_list(Context& context) {
    const auto view = context.cluster.look();
    const auto file = read_shared_config(context);
    if (!view || !file) {
        return false;
    }
    const auto& config = file->config;
    const auto self = std::ranges::find_if(config.nodes, [&](const auto& node) {
        return totem::NodeId{id_of(context.host, config, node)} == view->self;
    });
    if (self == config.nodes.end() || config.nodes.size() == 1) {
        return true;
    }
    if (const Error error = check_not_last_awake(context, view->self)) {
        return std::unexpected{*error};
    }
    if (!Cfsd(context).takes_writes() || view->members.size() == 1) {
        return false;
    }
    context.out << "removing this node from the node list\n" << std::flush;
    const std::string name = self->name.empty() ? self->addresses.front().text : self->name;
    if (const Error error = remove_node(context, {name})) {
        return std::unexpected{*error};
    }
    // While this node's old node list is at qnetd, the others wait for the device's vote.
    if (const Error error = stop_device_daemon(context)) {
        return std::unexpected{*error};
    }
    // A node that is still a member when the others reload stays in their expected votes, so it
    // stops at once. But the last node of two would then have no quorum until it has reloaded.
    if (config.nodes.size() > 2) {
        return true;
    }
    const auto alone = [&] {
        const auto now = context.cluster.look();
        return !now || now->members.size() == 1;
    };
    static_cast<void>(totem::process::wait_until(alone, std::chrono::seconds{20}));
    return true;
}

// With -purge: the other members, which keep their guests in the cluster.
using Purge = std::optional<std::set<std::string>>;

// Guests under any other name may be this node's own, from before it was renamed.
Error purge_directory(Context& context, const std::string& name, bool of_member) {
    const auto has_files = [&](const char* kind) {
        return count_node_files(context, name + '/' + kind) != 0;
    };
    if (of_member || std::ranges::none_of(std::array{"qemu-server", "lxc", "openvz"}, has_files)) {
        return remove_node_directory(context, name);
    }
    context.out << "keeping " << node_directory(context, name).string()
                << ": it has guests, and belongs to no other member\n";
    return std::nullopt;
}

Error remove_cluster_files(Context& context, const Purge& purge) {
    namespace fs = std::filesystem;
    std::error_code error;
    // The id goes second, so that its removal can never reach the cluster.
    std::vector<fs::path> files{context.shared_config_path};
    const fs::path id = mount_of(context) / cfs::kClusterIdName;
    if (const auto text = read_text(id); text && cfs::is_cluster_id_text(*text)) {
        files.push_back(id);
    }
    for (const fs::path& file : files) {
        if (fs::remove(file, error); error) {
            return "cannot remove '" + file.string() + "' - " + error.message();
        }
    }
    std::vector<std::string> others;
    for (fs::directory_iterator at(mount_of(context) / "nodes", error), end; purge && at != end;
         at.increment(error)) {
        others.push_back(at->path().filename());
    }
    std::erase(others, local_node_name(context));
    Error failure;
    for (const std::string& name : others) {
        failure = failure ? failure : purge_directory(context, name, purge->contains(name));
    }
    return failure ? failure : make_node_directory(context, local_node_name(context));
}

// The host's corosync.conf goes last, so that an interrupted run can be repeated.
Error separate(Context& context, const LocalState& state, const Purge& purge) {
    context.out << "stopping cfsd and totemd\n" << std::flush;
    Error error = stop_device_daemon(context);
    error = error ? error : stop_daemons(context);
    if (error) {
        return error;
    }
    const auto backup = state.new_backup_path("before-leave");
    context.out << "backup old database to '" << backup.string() << "'\n" << std::flush;
    error = state.back_up(backup);
    error = error ? error : context.daemons.start(Daemon::kLocalFiles);
    error = error ? error : wait_writable(context);
    error = error ? error : remove_cluster_files(context, purge);
    error = error ? error : context.daemons.stop(Daemon::kLocalFiles);
    error = error ? error : state.remove_configuration();
    if (error) {
        return error;
    }
    remove_file(LocalState::journal_path(context));
    context.out << "starting cfsd\n" << std::flush;
    error = context.daemons.start(Daemon::kFiles);
    return error ? error : wait_writable(context);
}

Error leave_cluster(Context& context, const Values& values) {
    std::error_code ignored;
    bool in_cluster = context.config.exists() ||
                      std::filesystem::exists(LocalState::journal_path(context), ignored);
    const auto look_in_files = [&] {
        in_cluster = std::filesystem::exists(context.shared_config_path, ignored);
    };
    if (Error error = in_cluster ? std::nullopt : with_files_mounted(context, look_in_files)) {
        return error;
    }
    if (!in_cluster) {
        return view_of_cluster(context).error();
    }
    Join interrupted(context, {}, context.out);
    const auto restores = interrupted.has_guests_in_backup();
    if (!restores) {
        return restores.error();
    }
    const std::string name = local_node_name(context);
    const dialog::Question question{
        "Separate " + name + " from its cluster? It keeps a copy of the files.",
        dialog::Unattended::kAgreesWithoutTerminal};
    if (Error error = values.flag("yes") ? std::nullopt : dialog::refusal(context, question)) {
        return error;
    }
    const auto text = read_text(context.config.path());
    const auto file = text ? parse_config(*text) : std::unexpected{text.error()};
    const std::string key_path = file ? key_path_of(context, file->config) : "";
    const auto members = file ? other_nodes(context.host, file->config) : std::set<std::string>{};
    const Purge purge = values.flag("purge") ? Purge{members} : std::nullopt;
    const auto unlisted = leave_node_list(context);
    if (!unlisted) {
        return unlisted.error();
    }
    const LocalState state(context, key_path.empty() ? context.key_path : key_path);
    if (Error error = *restores ? interrupted.give_up() : separate(context, state, purge)) {
        return error;
    }
    context.out << "successfully separated node '" << name << "' from the cluster.\n";
    if (!*unlisted) {
        context.out << "If the cluster still lists it, run there: pvecm delnode "
                    << totem::shell_word(name) << '\n';
    } else if (file && file->config.nodes.size() > 1 &&
               device_kind(file->config) == totem::config::DeviceKind::kFfsplit) {
        context.out << "The cluster has a quorum device, so run there: pvecm qdevice repair\n";
    }
    return std::nullopt;
}

int run_leave(Context& context, const Values& values) {
    const auto lock = LocalLock::take(context.lock_path);
    return exit_status(context, lock ? leave_cluster(context, values) : lock.error());
}

}  // namespace
}  // namespace membership

Command leave_command() {
    return {"leave",
            "Separate this node from its cluster. It keeps a writable copy of the files.",
            {.options = {{"purge", Format::kFlag,
                          "Delete the other nodes' directories from this node's copy of /etc/pve."},
                         {"yes", Format::kFlag, "Do not ask for confirmation."}}},
            membership::run_leave};
}

}  // namespace pvecm
