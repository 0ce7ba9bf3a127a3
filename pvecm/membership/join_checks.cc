#include "pvecm/membership/join_checks.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ostream>
#include <ranges>
#include <system_error>
#include <utility>

#include "pvecm/cfsd.h"
#include "pvecm/change/device_section.h"
#include "pvecm/change/observe.h"
#include "pvecm/change/qdevice_tools.h"
#include "pvecm/change/review.h"
#include "pvecm/config_change.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/membership/udp_probe.h"
#include "pvecm/network_options.h"
#include "pvecm/remote/message.h"
#include "totem/config/device.h"
#include "totem/core/parse_number.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/host/example_config.h"

namespace pvecm::membership {

using totem::config::IpAddress;

namespace {

constexpr std::int64_t kClockDifferenceMaxMs = 10'000;

std::string blocked_path(const totem::config::ResolvedLink& link, const IpAddress& from,
                         const IpAddress& to) {
    return totem::text(
        "ring{}: UDP from {} does not reach {} port {}. Check the address and the firewalls",
        static_cast<unsigned>(link.number), from.to_string(), to.to_string(), link.port);
}

// The first few configuration files of guests; empty if there are no guests.
std::string guest_files_text(const Context& context) {
    constexpr std::size_t kNamedMax = 3;
    const auto text = read_text(mount_of(context) / ".vmlist");
    const auto list = nlohmann::json::parse(text ? *text : "", nullptr, false);
    if (!list.contains("ids")) {
        return {};
    }
    std::vector<std::string> names;
    for (const auto& [id, guest] : list["ids"].items()) {
        const std::string type = guest.value("type", "");
        const auto path = node_directory(context, guest.value("node", "")) /
                          (type == "qemu" ? "qemu-server" : type) / (id + ".conf");
        names.push_back(totem::printable_text(path.string()));
    }
    return totem::joined(names | std::views::take(kNamedMax)) +
           (names.size() > kNamedMax ? totem::text(" and {} more", names.size() - kNamedMax) : "");
}

// While the files are mounted.
void add_guest_problem(const Context& context, Problems& problems) {
    if (const std::string guests = guest_files_text(context); !guests.empty()) {
        problems.push_back("this host already contains virtual guests: " + guests +
                           "\n  To take them along, add -keep-guests");
    }
}

// The daemon is asked, since the file may have been deleted after it started.
bool ring_runs_example(Context& context) {
    auto keys = context.cluster.keys("totem.");
    auto nodes = context.cluster.keys("nodelist.");
    if (!keys || !nodes) {
        return false;
    }
    keys->merge(*nodes);
    return totem::host::are_example_keys(*keys);
}

}  // namespace

Result<ClusterInfo> ask_cluster_info(RemoteHost& member) {
    const std::int64_t before = clock_milliseconds();
    const Reply reply = member.call("cluster-info");
    const std::int64_t after = std::max(before, clock_milliseconds());
    auto file = reply ? parse_config(reply->text("config")) : std::unexpected{reply.error()};
    if (!file) {
        return std::unexpected{file.error()};
    }
    const auto theirs = static_cast<std::int64_t>(reply->number("time").value_or(0));
    ClusterInfo cluster{std::move(*file),
                        static_cast<std::uint32_t>(reply->number("nodeid").value_or(0)),
                        reply->text("release"), theirs - std::clamp(theirs, before, after)};
    cluster.device_silent = reply->has("device_silent");
    constexpr std::string_view kOffline = "offline:";
    for (const auto& field : reply->fields()) {
        if (const auto id =
                field.first.starts_with(kOffline)
                    ? totem::parse_number<std::uint64_t>(field.first.substr(kOffline.size()))
                    : std::nullopt) {
            cluster.offline.push_back(totem::NodeId{static_cast<std::uint32_t>(*id)});
        }
    }
    return cluster;
}

// They are in the database, which a join replaces.
bool has_saved_changes(const Context& context) {
    const FilesStatus files = Cfsd(context).status();
    return std::ranges::any_of(files.saved, [](const auto& set) { return set.files != 0; });
}

Problems old_state_problems(Context& context, bool keep_guests) {
    Problems problems;
    std::error_code ignored;
    if (std::filesystem::exists(context.key_path, ignored)) {
        problems.push_back("authentication key '" + context.key_path + "' already exists");
    }
    if (context.config.exists()) {
        problems.push_back("cluster config '" + context.config.path() + "' already exists");
    }
    const auto looked = with_files_mounted(context, [&] {
        if (has_shared_config(context)) {
            problems.push_back("cluster config '" + context.shared_config_path +
                               "' already exists. To leave that cluster, run 'pvecm leave'");
        }
        if (!keep_guests) {
            add_guest_problem(context, problems);
        }
        if (has_saved_changes(context)) {
            problems.emplace_back("this host has saved changes: see pvecm conflict show");
        }
    });
    if (!looked) {
        problems.push_back("cannot look for guests on this host: " + looked.error());
    }
    if (context.daemons.is_running(Daemon::kRing) && !ring_runs_example(context)) {
        problems.emplace_back("corosync is already running, is this node already in a cluster?!");
    }
    return problems;
}

Problems guest_problems(Context& context) {
    Problems problems;
    if (const auto done =
            with_files_mounted(context, [&] { add_guest_problem(context, problems); });
        !done) {
        problems.push_back("cannot look for guests on this host: " + done.error());
    }
    return problems;
}

Problems address_problems(Context& context, const NewNode& node) {
    Problems problems;
    const auto interfaces = context.host.facts_for({}).interfaces;
    for (const auto& [network, text] : node.addresses) {
        const std::string ring = totem::text("ring{}: cannot use ", network);
        const auto address = resolve_address(context.host, text);
        if (!address) {
            problems.push_back(ring);
            problems.back().append("'").append(text).append("': ").append(address.error());
        } else if (std::ranges::count(interfaces, *address,
                                      &totem::config::HostInterface::address) != 1) {
            problems.push_back(ring + "IP '" + address->to_string() +
                               "', it must be configured exactly once on local node!");
        }
    }
    return problems;
}

bool is_too_old(const std::string& release) { return ::strverscmp(release.c_str(), "0.13.0") < 0; }

bool can_join_through(const std::string& own, const std::string& member) {
    const std::size_t start = own.find('.') + 1;
    const auto minor =
        totem::parse_number<std::uint64_t>(own.substr(start, own.find('.', start) - start))
            .value_or(0);
    const bool is_previous =
        minor > 0 && member.starts_with(totem::text("{}{}.", own.substr(0, start), minor - 1));
    return !is_too_old(member) && (member == own || is_previous);
}

Problems cluster_problems(const ClusterInfo& cluster, const std::string& member) {
    Problems problems;
    if (is_too_old(cluster.release)) {
        problems.push_back(member + " has Quorate " + cluster.release +
                           ", which is too old. First upgrade every node of the cluster to 0.13.0");
    } else if (!can_join_through(release_of_pvecm(), cluster.release)) {
        problems.push_back("this node has Quorate " + release_of_pvecm() + " and " + member +
                           " has " + cluster.release + ". Install the same release on both");
    }
    if (std::abs(cluster.clock_ahead_ms) > kClockDifferenceMaxMs) {
        problems.push_back(
            totem::text("this node's clock is {}{} that of {}. Synchronise the clocks",
                        (std::abs(cluster.clock_ahead_ms) + 500) / 1000,
                        cluster.clock_ahead_ms > 0 ? " s behind" : " s ahead of", member));
    }
    return problems;
}

Problems device_problems(Context& context, const ClusterInfo& cluster, const NewNode& node) {
    namespace change = reconfig::change;
    const auto& config = cluster.file.config;
    const auto placement = place_node(context.host, config, node, true);
    if (device_kind(config) == totem::config::DeviceKind::kNone || !placement) {
        return {};  // the member refuses a node that it cannot place
    }
    const totem::NodeId self{placement->id};
    const change::Layout from = layout_of(context, cluster.file.text);
    change::Layout to = from;
    to.nodes.try_emplace(self, change::Node{.votes = node.votes.value_or(1)});
    change::Observation seen{.members = {{self, {}}}, .device_voting = !cluster.device_silent};
    for (const totem::NodeId id : change::without(from.ids(), cluster.offline)) {
        seen.members.try_emplace(id);
    }
    const change::DeviceAtJoin plan = plan_device_at_join(from, to, seen);
    if (plan.manual) {
        return {manual_device_text(*plan.manual)};
    }
    Problems problems;
    for (const auto& listed : nodes_of(context, cluster.file.text)) {
        if (std::ranges::contains(plan.missing, listed.id)) {
            problems.push_back("the quorum device cannot be paused while " + label_of(listed) +
                               " is offline. Start that node, or if it is gone for good, first run "
                               "on a member: pvecm delnode " +
                               totem::shell_word(label_of(listed)));
        }
    }
    if (plan.silent) {
        problems.emplace_back(
            "the quorum device does not vote for all members, so they would lose quorum during the "
            "join. Repair it, or first run on a member: pvecm qdevice remove");
    }
    if (plan.will_vote && !has_device_package()) {
        problems.emplace_back(
            "the cluster has a quorum device. Install the package corosync-qdevice on this node");
    }
    return problems;
}

Problems network_problems(RemoteHost& member, std::uint32_t member_id,
                          const totem::config::ResolvedConfig& config) {
    const std::string token = totem::text("pvecm add probe {} ", clock_milliseconds());
    if (const auto done = member.send("probe", {{"token", token}}); !done) {
        return {done.error()};
    }
    const auto here = silent_networks(config, totem::NodeId{member_id}, token);
    const Reply there = member.receive();
    if (!here || !there) {
        return {here ? there.error() : here.error()};
    }
    const auto peer =
        std::ranges::find(config.nodes, totem::NodeId{member_id}, &totem::config::ResolvedNode::id);
    Problems problems;
    for (std::size_t i = 0; i < config.links.size(); ++i) {
        const auto& link = config.links[i];
        const auto network = static_cast<unsigned>(link.number);
        if (there->text("silent").contains(std::to_string(network))) {
            problems.push_back(blocked_path(link, link.local, peer->addresses[i]));
        }
        if (std::ranges::contains(*here, network)) {
            problems.push_back(blocked_path(link, peer->addresses[i], link.local));
        }
    }
    return problems;
}

Result<void> add_default_address(Context& context, const ClusterInfo& cluster, NewNode& node) {
    const auto& config = cluster.file.config;
    const auto* model = config.nodes.empty() ? nullptr : &model_entry(config, cluster.member_id);
    if (model == nullptr || (node.witness && !node.addresses.empty()) || model->addresses.empty() ||
        node.addresses.contains(model->addresses.front().link)) {
        return {};
    }
    const auto& first = model->addresses.front();
    const auto theirs = resolve_address(context.host, first.text);
    std::vector<IpAddress> nearby;
    for (const auto& interface : context.host.facts_for({}).interfaces) {
        if (theirs && interface.address.same_network(*theirs, interface.prefix)) {
            nearby.push_back(interface.address);
        }
    }
    auto own = resolve_address(context.host, node.name);
    if (nearby.size() == 1) {
        own = nearby.front();
    }
    if (!own) {
        return std::unexpected{
            totem::text("{}\n"
                        "Enter the address of this node in /etc/hosts, or give it: -link{} ADDRESS",
                        own.error(), first.link)};
    }
    node.addresses.emplace(first.link, own->to_string());
    return {};
}

Result<void> judge(Context& context, const Problems& problems, bool force) {
    if (problems.empty()) {
        return {};
    }
    std::string text = "detected the following error(s):\n";
    for (const std::string& problem : problems) {
        text += "* " + problem + '\n';
    }
    if (!force) {
        return std::unexpected{text + "Check if node may join a cluster failed!"};
    }
    context.err << text << "WARNING : detected error but forced to continue!\n";
    return {};
}

}  // namespace pvecm::membership
