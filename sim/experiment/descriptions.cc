// Incidents and expectations in words.
#include "sim/experiment/experiment.h"
#include "sim/experiment/setup.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim {

namespace {

std::string sides_text(const Incident& incident, const Cluster& cluster) {
    std::string text;
    NodeMask rest = mask_or_all({}, cluster.nodes.size());
    for (const NodeList& side : incident.sides) {
        text += (text.empty() ? "" : " / ") + cluster.describe(side);
        rest &= ~mask_of_nodes(side);
    }
    return rest == 0 ? text : text + " / " + cluster.describe(nodes_of_mask(rest));
}

std::string links_text(const Incident& incident, const Cluster& cluster) {
    if (incident.nodes == incident.to) {
        return "between " + cluster.describe(incident.nodes);
    }
    return (incident.both_ways ? "between " : "from ") + cluster.describe(incident.nodes) +
           (incident.both_ways ? " and " : " to ") + cluster.describe(incident.to);
}

std::string quality_text(const LinkQuality& quality) {
    std::string text;
    text += quality.latency ? ", latency " + duration_text(*quality.latency) : "";
    text += quality.jitter ? ", jitter " + duration_text(*quality.jitter) : "";
    text += quality.loss_ppm ? ", loss " + percent_text(*quality.loss_ppm) : "";
    text += quality.bandwidth ? ", bandwidth " + bandwidth_text(*quality.bandwidth) : "";
    return text.empty() ? "no change" : text.substr(2);
}

std::string incident_text(const Incident& incident, const Cluster& cluster) {
    using Kind = Incident::Kind;
    const std::string nodes = cluster.describe(incident.nodes);
    const std::string links = links_text(incident, cluster);
    switch (incident.kind) {
        case Kind::kPartition:
            return "partition into " + sides_text(incident, cluster);
        case Kind::kCut:
            return "cut " + links;
        case Kind::kDegrade:
            return quality_text(incident.quality) + " " + links;
        case Kind::kFlap:
            return "flapping every " + duration_text(incident.period) + " " + links;
        case Kind::kMtu:
            return totem::text("MTU {} {}", incident.number, links);
        case Kind::kNoMulticast:
            return "no multicast " + links;
        case Kind::kNetworkDown:
            return "switch down";
        case Kind::kInterfaceDown:
            return "interface of " + nodes + " down";
        case Kind::kPowerOff:
            return nodes + " without power";
        case Kind::kKill:
            return "totemd killed on " + nodes;
        case Kind::kStop:
            return "totemd stopped on " + nodes;
        case Kind::kKillCfsd:
            return "cfsd killed on " + nodes;
        case Kind::kFreeze:
            return nodes + " frozen";
        case Kind::kHang:
            return "totemd hangs on " + nodes;
        case Kind::kHangCfsd:
            return "cfsd hangs on " + nodes;
        case Kind::kSlowDisk:
            return "disk of " + nodes + " takes " + duration_text(incident.period);
        case Kind::kDiskStall:
            return "disk of " + nodes + " stalls";
        case Kind::kDiskFull:
            return "disk of " + nodes + " full";
        case Kind::kDeviceDown:
            return "quorum device down";
        case Kind::kDeviceCut:
            return "quorum device cut off from " + nodes;
        case Kind::kExpectedVotes:
            return totem::text("pvecm expected {} on {}", incident.number, nodes);
        case Kind::kAddNode:
            return nodes + " added";
        case Kind::kRemoveNode:
            return nodes + " removed";
    }
    return {};
}

std::string expectation_text(const Expectation& expectation, const Cluster& cluster) {
    using Kind = Expectation::Kind;
    const std::string nodes = cluster.describe(expectation.nodes);
    const std::string limit = duration_text(expectation.limit);
    const std::string within = expectation.limit == Duration{} ? "" : " within " + limit;
    const std::string on = expectation.nodes.empty() ? "" : " on " + nodes;
    switch (expectation.kind) {
        case Kind::kQuorate:
            return "quorum on " + nodes + within;
        case Kind::kNotQuorate:
            return "no quorum on " + nodes + within;
        case Kind::kWritable:
            return nodes + " can write" + within;
        case Kind::kReadOnly:
            return nodes + " read-only" + within;
        case Kind::kOneRing:
            return "one ring of " + nodes + within;
        case Kind::kNoMembershipChange:
            return "no membership change" + on;
        case Kind::kNoSplitBrain:
            return "no split brain" + on;
        case Kind::kDeliveryP99:
            return "99 % of the messages" + on + " take at most " + limit;
        case Kind::kWriteP99:
            return "99 % of the writes" + on + " take at most " + limit;
    }
    return {};
}

}  // namespace

std::string describe(const Incident& incident, const Cluster& cluster) {
    if (!incident.name.empty()) {
        return incident.name;
    }
    return incident_text(incident, cluster) +
           (incident.network ? totem::text(" on network {}", cluster.networks.at(*incident.network))
                             : "") +
           (incident.every && incident.lasts ? ", for " + duration_text(*incident.lasts) +
                                                   " of every " + duration_text(*incident.every)
                                             : "");
}

std::string describe(const Expectation& expectation, const Cluster& cluster) {
    if (!expectation.name.empty()) {
        return expectation.name;
    }
    return expectation_text(expectation, cluster) +
           (expectation.from == Duration{} ? "" : ", from " + duration_text(expectation.from)) +
           (expectation.until ? ", until " + duration_text(*expectation.until) : "");
}

}  // namespace sim
