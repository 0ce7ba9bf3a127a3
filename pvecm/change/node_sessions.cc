#include "pvecm/change/node_sessions.h"

#include <algorithm>

#include "pvecm/change/review.h"
#include "pvecm/remote/node_login.h"
#include "totem/core/parse_number.h"

namespace pvecm {

namespace config = totem::config;

namespace {

std::vector<std::string> all_targets(Context& context, const config::ResolvedNode& node) {
    std::vector<std::string> addresses;
    for (const config::IpAddress& address : node.addresses) {
        if (!address.is_unspecified()) {
            addresses.push_back(address.to_string());
        }
    }
    return login_targets(context, node.name, addresses);
}

Result<std::vector<std::string>> ssh_targets(Context& context, const config::ResolvedNode& node,
                                             const std::string& network) {
    if (network.empty()) {
        return all_targets(context, node);
    }
    const auto slash = std::min(network.find('/'), network.size() - 1);
    const auto subnet = config::IpAddress::parse(network.substr(0, slash));
    const auto prefix = totem::parse_number<std::uint64_t>(network.substr(slash + 1));
    if (!subnet || !prefix || *prefix > (subnet->is_v4() ? 32U : 128U)) {
        return std::unexpected{"network: '" + network + "' is not a CIDR such as 192.0.2.0/24"};
    }
    const auto found = std::ranges::find_if(node.addresses, [&](const auto& one) {
        return one.same_network(*subnet, static_cast<unsigned>(*prefix));
    });
    if (found == node.addresses.end()) {
        return std::unexpected{"node " + label_of(node) + " has no ring address in " + network};
    }
    return std::vector{found->to_string()};
}

Result<void> check_identity(RemoteHost& reached, const ClusterNodes& cluster,
                            const config::ResolvedNode& node) {
    const Reply identity = reached.call("node-identity");
    if (!identity) {
        return std::unexpected{identity.error()};
    }
    if (identity->text("cluster") != cluster.config.totem.cluster_name ||
        identity->number("id") != raw(node.id)) {
        return std::unexpected{"ssh to " + reached.name() + " reaches a machine that is not node " +
                               label_of(node) + " of this cluster"};
    }
    return {};
}

}  // namespace

Result<config::ClusterConfig> installed_config(Context& context) {
    const auto text = read_text(context.config.path());
    if (!text) {
        return std::unexpected{context.config.exists() ? text.error()
                                                       : "Node not in a cluster. Aborting."};
    }
    auto loaded = candidate_of(context, *text, context.config.path()).loaded;
    if (!loaded.config) {
        return std::unexpected{to_string(loaded.problems.front())};
    }
    return std::move(*loaded.config);
}

std::string node_name_of(Context& context, const std::string& target) {
    const auto installed = installed_config(context);
    if (!installed) {
        return target;
    }
    const auto addresses_of = [&](const std::string& name) {
        const auto numeric = config::IpAddress::parse(name);
        return numeric ? std::vector{*numeric} : context.host.look_up(name);
    };
    const auto wanted = addresses_of(target);
    const auto is_target = [&](const std::string& name) {
        return std::ranges::find_first_of(wanted, addresses_of(name)) != wanted.end();
    };
    for (const config::NodeConfig& node : installed->nodes) {
        if (!node.name.empty() &&
            (std::ranges::any_of(node.addresses, is_target, &config::RingAddress::text) ||
             is_target(node.name))) {
            return node.name;
        }
    }
    return target;
}

Result<RemoteHost> log_in_anywhere(Context& context, const config::ResolvedNode& node) {
    return log_in_to_node(context, label_of(node), all_targets(context, node));
}

Result<ClusterNodes> ClusterNodes::read(Context& context) {
    auto installed = installed_config(context);
    if (!installed) {
        return std::unexpected{installed.error()};
    }
    const auto view = context.cluster.look();
    if (!view) {
        return std::unexpected{view.error().text};
    }
    auto options = resolve_options();
    options.local_node = view->self;
    auto resolved = resolve(*installed, context.host.facts_for(*installed), options);
    if (!resolved.config) {
        return std::unexpected{to_string(resolved.problems.front())};
    }
    ClusterNodes cluster{std::move(*installed), std::move(resolved.config->nodes), {}};
    std::ranges::stable_partition(cluster.nodes,
                                  [&](const auto& node) { return node.id == view->self; });
    for (const config::ResolvedNode& node : cluster.nodes) {
        if (!is_member(*view, node.id)) {
            cluster.offline.push_back(node.id);
        }
    }
    std::ranges::sort(cluster.offline);
    return cluster;
}

Result<RemoteHost> log_in_to_member(Context& context, const ClusterNodes& cluster,
                                    const config::ResolvedNode& node, const MemberLogin& login) {
    const auto targets = ssh_targets(context, node, login.network);
    if (!targets) {
        return std::unexpected{targets.error()};
    }
    const auto check = [&](RemoteHost& reached) { return check_identity(reached, cluster, node); };
    return node.id == cluster.nodes.front().id
               ? RemoteHost::local(label_of(node))
               : log_in_to_node(context, label_of(node), *targets, check, login.key_only);
}

Result<NodeSessions> NodeSessions::open(Context& context, const ClusterNodes& cluster,
                                        const std::string& network) {
    NodeSessions sessions;
    for (const config::ResolvedNode& node : cluster.nodes) {
        auto host = log_in_to_member(context, cluster, node, {network});
        if (!host) {
            return std::unexpected{host.error()};
        }
        sessions.hosts_.push_back(std::move(*host));
    }
    return sessions;
}

Result<std::vector<Message>> NodeSessions::call_all(std::string_view request,
                                                    const Message& arguments,
                                                    std::chrono::milliseconds timeout) {
    std::vector<Message> replies;
    for (RemoteHost& host : hosts_) {
        Reply reply = host.call(request, arguments, timeout);
        if (!reply) {
            return std::unexpected{reply.error()};
        }
        replies.push_back(std::move(*reply));
    }
    return replies;
}

Reply answer_node_identity(Context& context, const Message& /*request*/, Channel& /*caller*/) {
    const auto cluster = ClusterNodes::read(context);
    if (!cluster) {
        return std::unexpected{cluster.error()};
    }
    return Message{{"cluster", cluster->config.totem.cluster_name},
                   {"id", std::to_string(raw(cluster->nodes.front().id))}};
}

}  // namespace pvecm
