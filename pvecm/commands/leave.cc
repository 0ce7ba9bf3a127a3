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
#include "pvecm/sleep/sleep_change.h"
#include "totem/config/device.h"
#include "totem/core/quoting.h"
#include "totem/host/durable_file.h"
#include "totem/process/wait_until.h"

namespace pvecm {

namespace membership {
namespace {

Result<void> stop_device_daemon(Context& context) {
    if (!context.daemons.is_running(Daemon::kQdevice)) {
        return {};
    }
    const auto done = context.daemons.set_enabled(Daemon::kQdevice, false);
    return done ? context.daemons.stop(Daemon::kQdevice) : done;
}

// Whether the others know that this node is gone. Without quorum it cannot tell them.
Result<bool> leave_node_list(Context& context) {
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
    if (const auto done = check_not_last_awake(context, view->self); !done) {
        return std::unexpected{done.error()};
    }
    if (!Cfsd(context).takes_writes() || view->members.size() == 1) {
        return false;
    }
    context.out << "removing this node from the node list\n" << std::flush;
    const std::string name = self->name.empty() ? self->addresses.front().text : self->name;
    auto done = remove_node(context, {name});
    // While this node's old node list is at qnetd, the others wait for the device's vote.
    done = done ? stop_device_daemon(context) : done;
    if (!done) {
        return std::unexpected{done.error()};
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
Result<void> purge_directory(Context& context, const std::string& name, bool of_member) {
    const auto has_files = [&](const char* kind) {
        return count_node_files(context, name + '/' + kind) != 0;
    };
    if (of_member || std::ranges::none_of(std::array{"qemu-server", "lxc", "openvz"}, has_files)) {
        return remove_node_directory(context, name);
    }
    context.out << "keeping " << node_directory(context, name).string()
                << ": it has guests, and belongs to no other member\n";
    return {};
}

Result<void> remove_cluster_files(Context& context, const Purge& purge) {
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
            return std::unexpected{"cannot remove '" + file.string() + "' - " + error.message()};
        }
    }
    std::vector<std::string> others;
    for (fs::directory_iterator at(mount_of(context) / "nodes", error), end; purge && at != end;
         at.increment(error)) {
        others.push_back(at->path().filename());
    }
    std::erase(others, local_node_name(context));
    Result<void> done;
    for (const std::string& name : others) {
        done = done ? purge_directory(context, name, purge->contains(name)) : done;
    }
    return done ? make_node_directory(context, local_node_name(context)) : done;
}

// The host's corosync.conf goes last, so that an interrupted run can be repeated.
Result<void> separate(Context& context, const LocalState& state, const Purge& purge) {
    context.out << "stopping cfsd and totemd\n" << std::flush;
    auto done = stop_device_daemon(context);
    done = done ? stop_daemons(context) : done;
    if (!done) {
        return done;
    }
    const auto backup = state.new_backup_path("before-leave");
    context.out << "backup old database to '" << backup.string() << "'\n" << std::flush;
    done = state.back_up(backup);
    done = done ? context.daemons.start(Daemon::kLocalFiles) : done;
    done = done ? wait_writable(context) : done;
    done = done ? remove_cluster_files(context, purge) : done;
    done = done ? context.daemons.stop(Daemon::kLocalFiles) : done;
    done = done ? state.remove_configuration() : done;
    if (!done) {
        return done;
    }
    totem::host::remove_file(LocalState::journal_path(context));
    context.out << "starting cfsd\n" << std::flush;
    done = context.daemons.start(Daemon::kFiles);
    return done ? wait_writable(context) : done;
}

Result<void> leave_cluster(Context& context, const Values& values) {
    std::error_code ignored;
    bool in_cluster = context.config.exists() ||
                      std::filesystem::exists(LocalState::journal_path(context), ignored);
    const auto look_in_files = [&] {
        in_cluster = std::filesystem::exists(context.shared_config_path, ignored);
    };
    if (auto done = in_cluster ? Result<void>{} : with_files_mounted(context, look_in_files);
        !done) {
        return done;
    }
    if (!in_cluster) {
        return std::unexpected{view_of_cluster(context).error()};
    }
    Join interrupted(context, {}, context.out);
    const auto restores = interrupted.has_guests_in_backup();
    if (!restores) {
        return std::unexpected{restores.error()};
    }
    const std::string name = local_node_name(context);
    const dialog::Question question{
        "Separate " + name + " from its cluster? It keeps a copy of the files.",
        dialog::Unattended::kAgreesWithoutTerminal};
    if (auto done = values.flag("yes") ? Result<void>{} : dialog::confirm(context, question);
        !done) {
        return done;
    }
    const auto text = read_text(context.config.path());
    const auto file = text ? parse_config(*text) : std::unexpected{text.error()};
    const std::string key_path = file ? key_path_of(context, file->config) : "";
    const auto members = file ? other_nodes(context.host, file->config) : std::set<std::string>{};
    const Purge purge = values.flag("purge") ? Purge{members} : std::nullopt;
    const auto unlisted = leave_node_list(context);
    if (!unlisted) {
        return std::unexpected{unlisted.error()};
    }
    const LocalState state(context, key_path.empty() ? context.key_path : key_path);
    if (auto done = *restores ? interrupted.give_up() : separate(context, state, purge); !done) {
        return done;
    }
    context.out << "successfully separated node '" << name << "' from the cluster.\n";
    if (!*unlisted) {
        context.out << "If the cluster still lists it, run there: pvecm delnode "
                    << totem::shell_word(name) << '\n';
    } else if (file && file->config.nodes.size() > 1 &&
               device_kind(file->config) == totem::config::DeviceKind::kFfsplit) {
        context.out << "The cluster has a quorum device, so run there: pvecm qdevice repair\n";
    }
    return {};
}

int run_leave(Context& context, const Values& values) {
    const auto lock = LocalLock::take(context.lock_path);
    return exit_status(context,
                       lock ? leave_cluster(context, values) : std::unexpected{lock.error()});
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
