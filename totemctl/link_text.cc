#include "totemctl/link_text.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>

#include "totem/core/text.h"

namespace totemctl {

namespace {

std::string heading(const Links& links) {
    return totem::text("Local node ID {}, transport {}\n", totem::raw(links.self), links.transport);
}

bool is_knet(const Links& links) { return links.transport != "udp" && links.transport != "udpu"; }

// With knet, udp is one of several ways; otherwise the transport says it all.
std::string transport_of(const Links& links, std::size_t link) {
    const auto found = links.knet_transports.find(link);
    if (found != links.knet_transports.end()) {
        return found->second;
    }
    return is_knet(links) ? "udp" : "";
}

bool is_self(const Links& links, const corosync_cfg_node_status_v1& node) {
    return node.nodeid == totem::raw(links.self);
}

// The node whose list of links is shown: another than this one, which has only one link to itself.
const corosync_cfg_node_status_v1& witness(const Links& links) {
    const auto* found = &links.nodes.front();
    for (const auto& node : links.nodes) {
        found = is_self(links, node) ? found : &node;
    }
    return *found;
}

bool has_several_links(const corosync_cfg_node_status_v1& node) {
    return std::ranges::count_if(node.link_status,
                                 [](const auto& status) { return status.enabled != 0; }) > 1;
}

// With udp and udpu, a node's status has that node's address, and corosync's tool shows another
// node's. It has only one network there, so with several this host's address can be shown.
std::string address_on(const Links& links, std::size_t link) {
    const auto own =
        std::ranges::find_if(links.nodes, [&](const auto& node) { return is_self(links, node); });
    const bool shows_own = !is_knet(links) && own != links.nodes.end() && has_several_links(*own);
    return (shows_own ? *own : witness(links)).link_status[link].src_ipaddr;
}

// Empty for a path without a fault on a single network, so that the output equals corosync's there.
std::string detail_text(const Links& links, const corosync_cfg_node_status_v1& node,
                        std::size_t link, const std::string& indent) {
    const auto path = links.paths.find({node.nodeid, link});
    if (path == links.paths.end() || (!has_several_links(node) && !path->second.reason)) {
        return {};
    }
    std::string text;
    for (const std::string& line : path_lines(path->second)) {
        text += indent + line + '\n';
    }
    return text;
}

// The line of corosync 2, the only one with RRP, which monitors of such clusters look for. A node
// that is off makes no ring faulty, since another ring does not reach it either.
std::string ring_status(const Links& links, std::size_t link) {
    if (!links.has_rrp_mode || is_knet(links)) {
        return {};
    }
    const auto is_cut = [&](const corosync_cfg_node_status_v1& node) {
        const auto path = links.paths.find({node.nodeid, link});
        const auto fault = path == links.paths.end() ? std::nullopt : path->second.in.fault;
        const auto& status = node.link_status[link];
        return fault == "interface_down" || (!is_self(links, node) && node.reachable != 0 &&
                                             status.enabled != 0 && status.connected == 0);
    };
    const std::string number = std::to_string(link);
    return "\tstatus\t= " +
           (std::ranges::any_of(links.nodes, is_cut)
                ? "Marking ringid " + number + " interface " + address_on(links, link) + " FAULTY\n"
                : "ring " + number + " active with no faults\n");
}

std::string digits(const Links& links, std::size_t link) {
    std::string text;
    for (const auto& node : links.nodes) {
        const auto& status = node.link_status[link];
        const int digit = (status.enabled != 0 ? 1 : 0) + (status.connected != 0 ? 2 : 0);
        text += is_self(links, node) ? "n" : std::to_string(digit);
    }
    return text;
}

std::string lines(const Links& links, std::size_t link) {
    std::string text;
    for (const auto& node : links.nodes) {
        const bool connected = node.link_status[link].connected != 0;
        text += totem::text("\t\tnodeid: {:10}:\t", node.nodeid);
        text += is_self(links, node) ? "localhost" : connected ? "connected" : "disconnected";
        text += '\n' + detail_text(links, node, link, "\t\t\t");
    }
    return text;
}

std::string node_links_text(const Links& links, const corosync_cfg_node_status_v1& node) {
    const std::string arrow = is_knet(links) ? "->" : "";
    std::string text;
    for (std::size_t link = 0; link < CFG_MAX_LINKS; ++link) {
        const auto& status = node.link_status[link];
        if (status.enabled != 0) {
            text += totem::text("   LINK: {} {} ({}{}{}) enabled{}{} mtu: {}\n{}", link,
                                transport_of(links, link), status.src_ipaddr, arrow,
                                status.dst_ipaddr, status.connected != 0 ? " connected" : "",
                                status.dynconnected != 0 ? " dynconnected" : "", status.mtu,
                                detail_text(links, node, link, "      "));
        }
    }
    return text;
}

template <typename Value>
nlohmann::ordered_json or_null(const std::optional<Value>& value) {
    return value ? nlohmann::ordered_json(*value) : nlohmann::ordered_json();
}

nlohmann::ordered_json direction_json(const PathDetail::Direction& direction) {
    return {{"fault", or_null(direction.fault)},
            {"loss_percent", or_null(direction.loss_percent)},
            {"mtu", or_null(direction.mtu)}};
}

nlohmann::ordered_json path_json(const PathDetail& path) {
    return {{"state", path.state},
            {"since_ms", or_null(path.since_ms)},
            {"reason", or_null(path.reason)},
            {"in_use", path.in_use},
            {"recovering", path.recovering},
            {"failures", path.failures},
            {"latency_us", or_null(path.latency_us)},
            {"in", direction_json(path.in)},
            {"out", direction_json(path.out)}};
}

nlohmann::ordered_json node_links_json(const Links& all, const corosync_cfg_node_status_v1& node) {
    nlohmann::ordered_json links = nlohmann::ordered_json::array();
    for (std::size_t link = 0; link < CFG_MAX_LINKS; ++link) {
        const auto& status = node.link_status[link];
        if (status.enabled != 0) {
            links.push_back({{"link", link},
                             {"from", status.src_ipaddr},
                             {"to", status.dst_ipaddr},
                             {"connected", status.connected != 0},
                             {"mtu", status.mtu}});
            if (const auto path = all.paths.find({node.nodeid, link}); path != all.paths.end()) {
                links.back()["path"] = path_json(path->second);
            }
        }
    }
    return links;
}

}  // namespace

std::string links_text(const Links& links, bool brief) {
    std::string text = heading(links);
    for (std::size_t link = 0; link < CFG_MAX_LINKS; ++link) {
        if (witness(links).link_status[link].enabled == 0) {
            continue;
        }
        text += totem::text("LINK ID {} {}\n\taddr\t= {}\n{}", link, transport_of(links, link),
                            address_on(links, link),
                            brief ? "\tstatus\t= " + digits(links, link) + '\n'
                                  : ring_status(links, link) + "\tstatus:\n" + lines(links, link));
    }
    return text;
}

std::string nodes_text(const Links& links) {
    std::string text = heading(links);
    for (const auto& node : links.nodes) {
        if (node.reachable == 0 || is_self(links, node)) {
            continue;
        }
        text +=
            totem::text("nodeid: {} reachable{}{}\n", node.nodeid,
                        node.remote != 0 ? " remote" : "", node.external != 0 ? " external" : "");
        text += node_links_text(links, node) + '\n';
    }
    return text;
}

nlohmann::ordered_json links_json(const Links& links) {
    nlohmann::ordered_json nodes = nlohmann::ordered_json::array();
    for (const auto& node : links.nodes) {
        nodes.push_back({{"node_id", node.nodeid},
                         {"local", is_self(links, node)},
                         {"reachable", node.reachable != 0},
                         {"links", node_links_json(links, node)}});
    }
    return {{"node_id", totem::raw(links.self)}, {"transport", links.transport}, {"nodes", nodes}};
}

}  // namespace totemctl
