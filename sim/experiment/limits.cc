// What an experiment may ask for.
#include <algorithm>
#include <chrono>

#include "sim/experiment/experiment.h"
#include "sim/experiment/setup.h"
#include "sim/model/payload.h"
#include "sim/model/quorum_rules.h"
#include "sim/scenario/units.h"
#include "totem/client/messages.h"
#include "totem/config/knet.h"
#include "totem/config/quorum_check.h"
#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::uint32_t kVotesOfNodeMax = 10'000;
constexpr std::size_t kIncidentsMax = 1000;
constexpr std::size_t kBeginningsMax = 10'000;
constexpr std::int64_t kFlapsMax = 1000;
constexpr std::uint32_t kInFlightMax = 1000;
constexpr std::uint32_t kWriteBytesMax = 64 * 1024;
constexpr std::uint32_t kNetmtuLeast = 576;
constexpr std::uint32_t kNetmtuMost = 65000;
constexpr std::uint64_t kBandwidthLeast = 1000;
constexpr std::chrono::seconds kTimeoutMax{3600};
// These keep a run within about 2 GB.
constexpr double kRequestsMax = 4e6;
constexpr double kFramesMax = 5e7;

bool within_cluster(const NodeList& nodes, const Cluster& cluster) {
    return std::ranges::all_of(nodes,
                               [&](std::uint32_t node) { return node < cluster.nodes.size(); });
}

totem::Result<void> check_cluster(const Cluster& cluster) {
    if (cluster.nodes.empty() || cluster.nodes.size() > kExperimentNodesMax) {
        return std::unexpected{totem::text("the simulator runs 1 to {} nodes, not {}",
                                           kExperimentNodesMax, cluster.nodes.size())};
    }
    if (cluster.networks.empty() || cluster.networks.size() > kNetworksMax) {
        return std::unexpected{totem::text("a cluster has 1 to {} networks", kNetworksMax)};
    }
    if (std::ranges::max(cluster.nodes, {}, &ClusterNode::votes).votes > kVotesOfNodeMax ||
        cluster.quorum.device.votes.value_or(0) > kVotesOfNodeMax) {
        return std::unexpected{totem::text(
            "the simulator gives a node or a device at most {} votes", kVotesOfNodeMax)};
    }
    if (!cluster.corosync.empty() && !cluster.fits_corosync()) {
        return std::unexpected{
            "with several networks or secauth, a corosync needs transport = \"knet\""};
    }
    const bool knet = cluster.totem.transport == totem::config::Transport::kKnet;
    const std::uint32_t most = knet ? totem::config::kKnetFrameMax : kNetmtuMost;
    if (cluster.totem.netmtu < kNetmtuLeast || cluster.totem.netmtu > most) {
        return std::unexpected{totem::text("netmtu must be {} to {}", kNetmtuLeast, most)};
    }
    if (std::chrono::milliseconds{std::max(cluster.timers().token, cluster.timers().consensus)} >
        kTimeoutMax) {
        return std::unexpected{"token and consensus may be at most " + duration_text(kTimeoutMax)};
    }
    totem::config::Report report("");
    totem::config::check_timers(cluster.as_config(), report);
    totem::config::check_quorum(cluster.as_config(), true, report);
    return report.ok()
               ? totem::Result<void>{}
               : std::unexpected{"totemd would not start: " + report.problems().front().text};
}

totem::Result<void> check_quality(const LinkQuality& quality) {
    constexpr std::chrono::seconds kDelayMax{10};
    if (std::max(quality.latency, quality.jitter) > kDelayMax) {
        return std::unexpected{"latency and jitter may be at most " + duration_text(kDelayMax)};
    }
    if (quality.bandwidth.value_or(kBandwidthLeast) < kBandwidthLeast) {
        return std::unexpected{"a bandwidth must be at least " + bandwidth_text(kBandwidthLeast)};
    }
    return {};
}

totem::Result<void> check_link(const LinkRule& rule, const Cluster& cluster) {
    if (!within_cluster(rule.from, cluster) || !within_cluster(rule.to, cluster) ||
        rule.network.value_or(0) >= cluster.networks.size()) {
        return std::unexpected{"it names a node or a network that the cluster does not have"};
    }
    return check_quality(rule.quality);
}

totem::Result<void> check_hardware(const Hardware& hardware) {
    if (hardware.processing < std::chrono::microseconds{1} ||
        hardware.processing > std::chrono::seconds{1}) {
        return std::unexpected{"processing must take 1 us to 1 s"};
    }
    if (hardware.disk > std::chrono::minutes{1}) {
        return std::unexpected{"a sync of the disk may take at most 60 s"};
    }
    return check_quality({.bandwidth = hardware.interface});
}

// Each replica sends two messages about a write.
totem::Result<void> check_volume(const Experiment& experiment) {
    const Workload& load = experiment.workload;
    const double length = std::chrono::duration<double>(experiment.length).count();
    const auto nodes = static_cast<double>(experiment.cluster.nodes.size());
    const double sent = load.messages_in_flight == 0 ? load.messages_per_second * length : 0;
    const double writes =
        load.files && load.writes_in_flight == 0 ? load.writes_per_second * length : 0;
    const auto& options = experiment.cluster.totem;
    // knet cuts larger frames into packets.
    const double mtu = options.transport == totem::config::Transport::kKnet
                           ? std::min(options.netmtu, 1500U)
                           : options.netmtu;
    const double messages =
        sent * (1 + load.message_bytes / mtu) +
        writes * ((load.replaces ? 3 : 1) * (1 + 2 * nodes) + load.write_bytes / mtu);
    const double requests = sent + writes * (load.replaces ? 3 : 1);
    const double share = std::max(requests / kRequestsMax, messages * nodes / kFramesMax);
    if (share > 1) {
        const auto longest = std::chrono::duration_cast<Duration>(experiment.length / share);
        return std::unexpected{"with this workload a run may last at most " +
                               duration_text(longest) + "; shorten it, or send and write less"};
    }
    return {};
}

totem::Result<void> check_workload(const Experiment& experiment) {
    const Workload& load = experiment.workload;
    if (!within_cluster(load.senders, experiment.cluster)) {
        return std::unexpected{"a sender is not a node of the cluster"};
    }
    if (load.message_bytes < kPayloadMin || load.message_bytes > totem::client::kMessageMax) {
        return std::unexpected{
            totem::text("a message has {} to {} bytes", kPayloadMin, totem::client::kMessageMax)};
    }
    if (load.write_bytes < 1 || load.write_bytes > kWriteBytesMax) {
        return std::unexpected{totem::text("a write has 1 to {} bytes", kWriteBytesMax)};
    }
    const std::uint32_t in_flight = std::max(load.messages_in_flight, load.writes_in_flight);
    if (in_flight > kInFlightMax || (in_flight != 0 && experiment.length > kFloodLengthMax)) {
        return std::unexpected{totem::text(
            "a flood may last {}, with at most {} messages or writes under way on a node",
            duration_text(kFloodLengthMax), kInFlightMax)};
    }
    if (experiment.compare && !load.runs_ha()) {
        return std::unexpected{"--compare needs a workload with files and HA, and without a flood"};
    }
    if (experiment.cluster.pmxcfs && load.writes_in_flight != 0) {
        return std::unexpected{"the model of pmxcfs takes a rate of writes, not a flood"};
    }
    return check_volume(experiment);
}

totem::Result<void> check_sides(const std::vector<NodeList>& sides, const Cluster& cluster) {
    NodeMask seen = 0;
    for (const NodeList& side : sides) {
        if (side.empty() || !within_cluster(side, cluster)) {
            return std::unexpected{"each side needs nodes of the cluster"};
        }
        if (const NodeMask twice = seen & mask_of_nodes(side); twice != 0) {
            return std::unexpected{cluster.nodes[nodes_of_mask(twice).front()].name +
                                   " is on two sides"};
        }
        seen |= mask_of_nodes(side);
    }
    if (sides.empty() || sides.front().size() == cluster.nodes.size()) {
        return std::unexpected{"a partition needs two sides"};
    }
    return {};
}

totem::Result<void> check_kind(const Incident& incident, const Experiment& experiment) {
    using Kind = Incident::Kind;
    const Cluster& cluster = experiment.cluster;
    const Duration lasts =
        std::min(incident.lasts.value_or(experiment.length), experiment.length - incident.at);
    const auto unless = [](bool fine, const std::string& text) {
        return fine ? totem::Result<void>{} : std::unexpected{text};
    };
    switch (incident.kind) {
        case Kind::kPartition:
            return check_sides(incident.sides, cluster);
        case Kind::kFlap:
            return unless(
                incident.period >= std::chrono::milliseconds{1} &&
                    lasts / incident.period <= 2 * kFlapsMax,
                totem::text("a link may flap {} times, with a period of 1 ms or more", kFlapsMax));
        case Kind::kNoMulticast:
            return unless(cluster.totem.transport == totem::config::Transport::kUdp,
                          "only the transport udp uses multicast");
        case Kind::kSlowDisk:
            return unless(incident.period >= std::chrono::milliseconds{1},
                          "a slow disk takes 1 ms or more");
        case Kind::kDiskFull:
            return unless(experiment.workload.files && !cluster.pmxcfs && !experiment.compare,
                          experiment.workload.files
                              ? "the model of pmxcfs has no disk that could be full"
                              : "it needs a workload with files");
        case Kind::kKillCfsd:
        case Kind::kHangCfsd:
            return unless(experiment.workload.files, "it needs a workload with files");
        case Kind::kDeviceDown:
        case Kind::kDeviceCut:
            return unless(!cluster.quorum.device.model.empty(), "the cluster has no quorum device");
        case Kind::kAddNode:
        case Kind::kRemoveNode:
            return unless(!incident.nodes.empty() && incident.nodes.size() < cluster.nodes.size(),
                          "it must name some nodes, and not all");
        default:
            return {};
    }
}

totem::Result<void> check_repeat(const Incident& incident, Duration length) {
    if (!incident.every) {
        return incident.until ? std::unexpected{"until needs every; a single fault ends after for"}
                              : totem::Result<void>{};
    }
    if (incident.kind == Incident::Kind::kFlap) {
        return std::unexpected{"a flap repeats by itself; use every with a cut"};
    }
    if (incident.lasts.value_or(*incident.every) >= *incident.every) {
        return std::unexpected{"with every, it needs a shorter time in for"};
    }
    const Duration end = std::min(incident.until.value_or(length), length);
    if (end <= incident.at) {
        return std::unexpected{"until must be after at"};
    }
    return (end - incident.at) / *incident.every > kFlapsMax
               ? std::unexpected{totem::text("it may repeat at most {} times", kFlapsMax)}
               : totem::Result<void>{};
}

totem::Result<void> check_entries(const Experiment& experiment) {
    std::size_t beginnings = 0;
    for (const LinkRule& rule : experiment.links) {
        if (const auto checked = check_link(rule, experiment.cluster); !checked) {
            return std::unexpected{"link: " + checked.error()};
        }
    }
    for (const Incident& incident : experiment.timeline) {
        if (const auto checked = check_incident(incident, experiment); !checked) {
            return std::unexpected{"fault: " + checked.error()};
        }
        beginnings += occurrences(incident, experiment.length).size();
        if (beginnings > kBeginningsMax) {
            return std::unexpected{
                totem::text("all faults together may begin {} times", kBeginningsMax)};
        }
    }
    for (const Expectation& expectation : experiment.expectations) {
        if (const auto checked = check_expectation(expectation, experiment); !checked) {
            return std::unexpected{"expectation: " + checked.error()};
        }
    }
    return {};
}

}  // namespace

totem::Result<void> check_incident(const Incident& incident, const Experiment& experiment) {
    if (incident.at < Duration{} || incident.at >= experiment.length) {
        return std::unexpected{"it must begin before the run ends, at " +
                               duration_text(experiment.length)};
    }
    if (incident.lasts && *incident.lasts <= Duration{} && !is_command(incident.kind)) {
        return std::unexpected{"it must last longer than 0 s"};
    }
    const LinkRule links{incident.nodes, incident.to, true, incident.network, incident.quality};
    auto checked = check_link(links, experiment.cluster);
    checked = checked ? check_repeat(incident, experiment.length) : checked;
    return checked ? check_kind(incident, experiment) : checked;
}

totem::Result<void> check_expectation(const Expectation& expectation,
                                      const Experiment& experiment) {
    using Kind = Expectation::Kind;
    const Workload& load = experiment.workload;
    const Duration until = expectation.until.value_or(experiment.length);
    const Duration due =
        expectation.from + (expectation.kind <= Kind::kOneRing ? expectation.limit : Duration{});
    if (!within_cluster(expectation.nodes, experiment.cluster)) {
        return std::unexpected{"it names a node that the cluster does not have"};
    }
    if (std::max(due, until) > experiment.length) {
        return std::unexpected{"it reaches to " + duration_text(std::max(due, until)) +
                               ", but the run ends at " + duration_text(experiment.length)};
    }
    if (expectation.from < Duration{} || until <= expectation.from || until < due) {
        return std::unexpected{"it ends at " + duration_text(until) + ", which must be after " +
                               duration_text(due)};
    }
    const bool sends = load.messages_per_second > 0 || load.messages_in_flight > 0;
    const bool writes = load.files && (load.writes_per_second > 0 || load.writes_in_flight > 0);
    if ((expectation.kind == Kind::kDeliveryP99 && !sends) ||
        (expectation.kind == Kind::kWriteP99 && !writes)) {
        return std::unexpected{"the workload has nothing that it could measure"};
    }
    return {};
}

totem::Result<void> check_experiment(const Experiment& experiment) {
    if (experiment.length <= Duration{} || experiment.length > kExperimentLengthMax) {
        return std::unexpected{"a run must last more than 0 s and at most " +
                               duration_text(kExperimentLengthMax) + ", not " +
                               duration_text(experiment.length)};
    }
    if (experiment.timeline.size() > kIncidentsMax) {
        return std::unexpected{totem::text("a timeline may have at most {} faults", kIncidentsMax)};
    }
    auto checked = check_cluster(experiment.cluster);
    checked = checked ? check_hardware(experiment.hardware) : checked;
    checked = checked ? check_workload(experiment) : checked;
    checked = checked ? check_entries(experiment) : checked;
    return checked ? check_quorum_options(world_options(experiment)) : checked;
}

}  // namespace sim
