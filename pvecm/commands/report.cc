// `pvecm report [FILE]` writes one archive for a support request, from all nodes that ssh reaches.
//
// It finds the nodes in corosync.conf, so it works while the daemons are down.
#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <iterator>
#include <map>
#include <ostream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "pvecm/commands/all.h"
#include "pvecm/config_change.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/printable_lines.h"
#include "pvecm/remote/node_login.h"
#include "pvecm/report/archive.h"
#include "totem/config/load.h"
#include "totem/core/text.h"

namespace pvecm {

namespace report {
namespace {

namespace fs = std::filesystem;
using totem::config::IpAddress;

struct Peer {
    std::string name;
    std::vector<std::string> targets;  // for ssh, in the order to try them
};

// Names from corosync.conf and from other nodes become names in the archive.
std::string file_name_of(std::string name) {
    name = totem::printable_text(name);
    std::ranges::replace(name, '/', '_');
    return name.empty() || name.starts_with('.') ? '_' + name : name;
}

// None for this node.
std::vector<std::string> targets_of(Context& context, const totem::config::NodeConfig& node) {
    std::vector<std::string> addresses;
    std::ranges::transform(node.addresses, std::back_inserter(addresses),
                           &totem::config::RingAddress::text);
    const auto interfaces = context.host.facts_for({}).interfaces;
    const auto is_local = [&](const std::string& name) {
        const auto numeric = IpAddress::parse(name);
        const auto found = numeric ? std::vector{*numeric} : context.host.look_up(name);
        return name == membership::local_node_name(context) ||
               std::ranges::any_of(interfaces, [&](const auto& own) {
                   return std::ranges::contains(found, own.address);
               });
    };
    return is_local(node.name) || std::ranges::any_of(addresses, is_local)
               ? std::vector<std::string>{}
               : login_targets(context, node.name, addresses);
}

class Collection {
  public:
    Collection(Context& context, std::string top) : context_(&context), top_(std::move(top)) {}

    [[nodiscard]] std::vector<Peer> find_peers() {
        const auto text = read_text(context_->config.path());
        const auto config = totem::config::parse(text ? *text : "", "corosync.conf").draft;
        if (!config || config->nodes.empty()) {
            note("other nodes", "none is known, since " + context_->config.path() +
                                    " is missing or has no readable node list");
            return {};
        }
        std::vector<Peer> peers;
        for (const auto& node : config->nodes) {
            if (auto targets = targets_of(*context_, node); !targets.empty()) {
                std::string name = node.name.empty() ? targets.front() : node.name;
                peers.push_back({std::move(name), std::move(targets)});
            }
        }
        return peers;
    }

    // Logs in to one node at a time, since ssh may ask questions. They then collect in parallel.
    void collect(const std::vector<Peer>& peers) {
        const std::string self = membership::local_node_name(*context_);
        ask(self, RemoteHost::local(self));
        for (const Peer& peer : peers) {
            ask(peer.name, log_in_to_node(*context_, peer.name, peer.targets));
        }
        for (auto& [name, host] : asked_) {
            store(name, host.receive());
        }
    }

    [[nodiscard]] std::map<std::string, std::string> take_files() {
        files_[top_ + "/summary.txt"] = "Collected " + context_->host.date() + '\n' + summary_;
        return std::move(files_);
    }

  private:
    using Session = Result<RemoteHost>;

    void ask(const std::string& name, Session host) {
        if (const auto done = host ? host->send("report") : std::unexpected{host.error()}; !done) {
            note(name, "missing: " + done.error());
        } else {
            asked_.emplace_back(name, std::move(*host));
        }
    }

    void store(const std::string& name, const Reply& reply) {
        if (!reply) {
            note(name, "missing: " + reply.error());
            return;
        }
        for (const auto& [file, text] : reply->fields()) {
            files_[top_ + '/' + file_name_of(name) + '/' + file_name_of(file)] = text;
        }
        note(name, "included");
    }

    void note(const std::string& subject, const std::string& text) {
        const std::string line = printable_lines(subject + ": " + text + '\n');
        context_->out << line << std::flush;
        summary_ += line;
    }

    Context* context_;
    std::string top_;  // the archive's only directory
    std::vector<std::pair<std::string, RemoteHost>> asked_;
    std::map<std::string, std::string> files_;
    std::string summary_;
};

// Found before the slow part.
Result<void> check_target(const Context& context, const fs::path& path) {
    std::error_code ignored;
    const fs::path directory = fs::absolute(path, ignored).parent_path();
    const std::string mount = membership::mount_of(context);
    if ((directory.lexically_normal() / "").string().starts_with(mount + '/')) {
        return std::unexpected{"'" + path.string() + "' is inside " + mount +
                               ": name a file outside it"};
    }
    if (path == "-" || !path.has_filename() || fs::exists(fs::symlink_status(path, ignored))) {
        return std::unexpected{"'" + path.string() +
                               "' exists, or is no file name: name a new file"};
    }
    if (!fs::is_directory(directory, ignored)) {
        return std::unexpected{"'" + path.string() + "': its directory does not exist"};
    }
    return {};
}

Result<void> write_report(Context& context, const Values& values) {
    if (values.rest().size() > 1) {
        return std::unexpected{"too many arguments: name one file, or none"};
    }
    const std::string top = totem::text("quorate-report-{}", std::time(nullptr));
    const std::string path = values.rest().empty() ? top + ".tar.gz" : values.rest().front();
    if (auto done = check_target(context, path); !done) {
        return done;
    }
    Collection collection(context, top);
    collection.collect(values.flag("local") ? std::vector<Peer>{} : collection.find_peers());
    if (auto done = write_archive(path, collection.take_files()); !done) {
        return done;
    }
    context.out << "Wrote " << totem::printable_text(path)
                << ". It has host names, addresses and logs, but no keys.\n";
    return {};
}

int run_report(Context& context, const Values& values) {
    return membership::exit_status(context, write_report(context, values));
}

}  // namespace
}  // namespace report

Command report_command() {
    return {
        "report",
        "Write a .tar.gz file for a support request: configuration, state and logs of all nodes.",
        {.options = {{"local", Format::kFlag, "Only this node; do not use ssh."}}, .rest = "file"},
        report::run_report};
}

}  // namespace pvecm
