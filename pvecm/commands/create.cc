// `pvecm create NAME`: the configuration and the key of a new cluster, with this node in it.
//
// Everything is checked before anything is written, with the parser and the rules of the cluster
// engine itself: what is written starts. Neither file is ever replaced.
//
// Source: pvecm.md 3 and 4 (create), section 5 for the texts about addresses.
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <string>
#include <system_error>
#include <utility>

#include "pvecm/commands/all.h"
#include "pvecm/config_change.h"
#include "pvecm/config_text.h"
#include "pvecm/key_file.h"
#include "pvecm/local_lock.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/network_options.h"
#include "pvecm/new_cluster.h"
#include "pvecm/proxmox/proxmox.h"
#include "totem/config/examine.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/net/packet_seal.h"

namespace pvecm {

namespace {

Result<NewCluster> plan(Context& context, const Values& values) {
    if (const auto done = membership::check_host_name(context); !done) {
        return std::unexpected{done.error()};
    }
    NewCluster cluster;
    cluster.name = values.text("clustername");
    cluster.node = membership::local_node_name(context);
    cluster.nodeid = values.number("nodeid", 1);
    cluster.votes = values.number("votes", 1);
    const auto* transport = values.find("transport");
    cluster.transport = transport != nullptr ? *transport : "udpu";
    if (values.find("token-coefficient") != nullptr) {
        cluster.token_coefficient = values.number("token-coefficient");
    }
    auto networks = networks_of(context.host, cluster.node, values, context.err);
    if (!networks) {
        return std::unexpected{networks.error()};
    }
    cluster.networks = std::move(*networks);
    return cluster;
}

// What the cluster engine would say of the text; a success if it would start with it.
Result<void> verdict_on(Host& host, const std::string& text, const std::string& path) {
    auto loaded = totem::config::parse(text, path);
    if (!loaded.draft) {
        return std::unexpected{"the configuration cannot be read back"};
    }
    const auto facts = host.facts_for(*loaded.draft);
    const totem::config::ResolveOptions options{.seal_bytes = totem::net::kSealBytes,
                                                .local_node = totem::kNoNode};
    const auto verdict = totem::config::examine(std::move(loaded), facts, options);
    if (!verdict.resolved) {
        return std::unexpected{problem_lines(verdict.problems)};
    }
    for (const auto& link : verdict.resolved->links) {
        const auto times = std::ranges::count_if(facts.interfaces, [&](const auto& one) {
            return one.address == link.local.without_scope() &&
                   (link.local.scope == 0 || link.local.scope == one.index);
        });
        if (times != 1) {
            return std::unexpected{totem::text(
                "ring{}: cannot use IP '{}', it must be configured exactly once on local node!",
                static_cast<unsigned>(link.number), link.local.to_string())};
        }
    }
    return {};
}

// Both files, or none.
Result<void> write(Context& context, const std::string& text) {
    std::error_code ignored;
    const bool made_key = std::filesystem::symlink_status(context.key_path, ignored).type() ==
                          std::filesystem::file_type::not_found;
    if (const auto done = made_key ? make_key_file(context.host, context.key_path)
                                   : check_key_file(context.key_path);
        !done) {
        return std::unexpected{"no authentication key available: " + done.error()};
    }
    context.out << (made_key ? "Writing corosync key to " : "Using the corosync key in ")
                << context.key_path << "\nWriting corosync config to " << context.config.path()
                << '\n';
    if (auto done = context.config.create(text); !done) {
        if (made_key) {
            totem::host::remove_file(context.key_path);
        }
        return done;
    }
    return {};
}

int fail(Context& context, const std::string& text) {
    context.err << text << '\n';
    return kFailed;
}

// Its cfsd would give the new cluster the configuration of the old one.
Result<void> check_no_earlier_cluster(Context& context, bool may_mount) {
    bool found = false;
    const auto look_in_files = [&] {
        found = membership::has_shared_config(context);
        if (!found) {
            // Debian's example, if cfsd 0.1.0 copied it
            totem::host::remove_file(context.shared_config_path);
        }
    };
    look_in_files();
    if (auto done =
            may_mount ? membership::with_files_mounted(context, look_in_files) : Result<void>{};
        !done) {
        return done;
    }
    if (found) {
        return std::unexpected{
            "cluster config '" + context.shared_config_path +
            "' already exists\nThis node has the files of an earlier cluster. To keep them and "
            "start a new one, run 'pvecm leave' first"};
    }
    return {};
}

// cfsd copies the host's corosync.conf only into a tree that was never written.
Result<void> share_config(Context& context, const std::string& text) {
    const std::string temporary = context.shared_config_path + ".pvecm-new";
    std::ofstream file(temporary);
    file << text;
    file.close();
    if (!file || std::rename(temporary.c_str(), context.shared_config_path.c_str()) != 0) {
        return std::unexpected{"cannot write '" + context.shared_config_path + "' - " +
                               std::generic_category().message(errno)};
    }
    return {};
}

Result<void> start_new_cluster(Context& context, const std::string& text) {
    context.out << "Restart corosync and cluster filesystem\n" << std::flush;
    totem::host::remove_file(membership::LocalState::journal_path(context));
    auto done = membership::stop_daemons(context);
    done = done ? membership::start_daemons(context) : done;
    done = done ? membership::wait_writable(context) : done;
    done = done ? share_config(context, text) : done;
    const std::string name = membership::local_node_name(context);
    return done ? membership::make_node_directory(context, name) : done;
}

int run_create(Context& context, const Values& values) {
    const auto lock = LocalLock::take(context.lock_path);
    if (!lock) {
        return fail(context, lock.error());
    }
    if (context.config.exists()) {
        return fail(context, "cluster config '" + context.config.path() + "' already exists");
    }
    // Scripts for an installation from source edit the file and then start the daemons themselves.
    const bool start = values.find("start") != nullptr
                           ? values.flag("start")
                           : context.packaged || context.daemons.is_running(Daemon::kFiles);
    if (const auto done = check_no_earlier_cluster(context, start); !done) {
        return fail(context, done.error());
    }
    const auto cluster = plan(context, values);
    if (!cluster) {
        return fail(context, cluster.error());
    }
    const std::string text = config_text(tree_of(*cluster));
    auto written = verdict_on(context.host, text, context.config.path());
    written = written ? write(context, text) : written;
    if (!written) {
        return fail(context, written.error());
    }
    if (Proxmox::of(context) && cluster->transport != "knet") {
        context.err << "Note: corosync cannot run this cluster, since it encrypts only on knet. To "
                       "keep the way back open, create clusters with '-transport knet', or convert "
                       "this one: quorate-move to-knet\n";
    }
    if (start) {
        if (const auto done = start_new_cluster(context, text); !done) {
            return fail(context, done.error() +
                                     "\nThe configuration is written. To start again: "
                                     "pvecm leave, then pvecm create");
        }
        const auto proxmox = Proxmox::of(context);
        return membership::exit_status(
            context, proxmox ? proxmox->after_create(context.out) : Result<void>{});
    }
    context.out << "Next: systemctl enable totemd cfsd && systemctl restart totemd cfsd, then "
                   "pvecm status\n";
    return kDone;
}

}  // namespace

Command create_command() {
    constexpr const char* kLink =
        "This node's address on that network, as ADDRESS[,priority=N]. A network with a lower "
        "priority is a backup.";
    constexpr const char* kSubnet = "Subnet of that network; the node's address when not given.";
    return {
        "create",
        "Make a new cluster with this node in it.",
        {.arguments = {{"clustername", Format::kClusterName, "The name of the cluster."}},
         .options = {{"bindnet0_addr", Format::kAddress, kSubnet},
                     {"bindnet1_addr", Format::kAddress, kSubnet},
                     {"link0", Format::kLink, kLink},
                     {"link1", Format::kLink, kLink},
                     {"link2", Format::kLink, kLink},
                     {"link3", Format::kLink, kLink},
                     {"link4", Format::kLink, kLink},
                     {"link5", Format::kLink, kLink},
                     {"link6", Format::kLink, kLink},
                     {"link7", Format::kLink, kLink},
                     {"nodeid", Format::kInteger, "Id of this node; 1 when not given.", 1},
                     {"ring0_addr", Format::kAddress,
                      "Address of this node; what its name resolves to when not given."},
                     {"ring1_addr", Format::kAddress, "Address on a second network."},
                     {"rrp_mode", Format::kWord,
                      "With several networks, only passive (the default) is supported.", 0, 0,
                      "none|active|passive"},
                     {"start", Format::kFlag,
                      "Start the daemons. The default with the Debian package, or if cfsd runs."},
                     {"token-coefficient", Format::kInteger,
                      "Milliseconds of token timeout for each node after the second."},
                     {"transport", Format::kWord,
                      "Use udpu (unicast, the default), udp (multicast) or knet.", 0, 0,
                      "udp|udpu|knet"},
                     {"votes", Format::kInteger, "Votes of this node; 1 when not given.", 1}}},
        run_create};
}

}  // namespace pvecm
