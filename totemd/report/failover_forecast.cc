#include "totemd/report/failover_forecast.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <vector>

#include "totem/config/pauses.h"
#include "totem/core/text.h"
#include "totem/group/fencing_clients.h"
#include "totem/link/exclusion_time.h"
#include "totemd/link_config.h"
#include "totemd/services.h"
#include "votequorum/core/lease.h"

namespace totem::daemon {
namespace {

// Of the watchdog's 60 s, HA needs up to 10 s before an outage and 5 s after it to renew its lock.
constexpr std::chrono::seconds kOutageThatHaSurvives{45};

// What the others have when `dead` fails in a complete ring.
link::SideQuorum quorum_without(votequorum::Options options, NodeId dead) {
    std::vector<NodeId> rest = options.listed;
    std::erase(rest, dead);
    options.self = rest.front();
    options.votes = options.listed_votes.at(options.self);
    votequorum::Records records;
    for (const auto& [node, votes] : options.listed_votes) {
        records[node] = {.node = node, .votes = votes, .expected_votes = options.expected_votes};
    }
    votequorum::Ballot ballot(options);
    if (options.device) {
        ballot.set_device(votequorum::kDeviceFlags & ~votequorum::kFlagDeviceMasterWins);
    }
    ballot.admit(options.listed, records);
    ballot.decide(votequorum::Ballot::Gain::kAllowed);
    return votequorum::Lease(ballot).quorum_of(rest);
}

// The outcome of each node's failure.
struct SingleFailures {
    link::SideQuorum weakest = link::SideQuorum::kNone;  // of those that leave a quorum
    std::string fatal;                                   // the nodes whose failure leaves none
};

SingleFailures single_failures(const Configuration& configuration) {
    const votequorum::Options options = vote_options(configuration);
    SingleFailures failures;
    for (const config::ResolvedNode& node : configuration.resolved.nodes) {
        const link::SideQuorum quorum = quorum_without(options, node.id);
        if (quorum == link::SideQuorum::kNone) {
            failures.fatal += failures.fatal.empty() ? "" : " or ";
            failures.fatal += node.name.empty() ? totem::text("node {}", raw(node.id)) : node.name;
        } else if (failures.weakest != link::SideQuorum::kContested) {
            failures.weakest = quorum;
        }
    }
    return failures;
}

struct FailoverTimes {
    Duration shortest;  // for which a dead node stops writes
    Duration longest;
    Duration pause;  // that is tolerated
};

FailoverTimes failover_times(const Configuration& configuration, bool fast_exclusion) {
    using std::chrono::milliseconds;
    config::EffectiveTimers timers = configuration.resolved.timers;
    timers.detection = fast_exclusion ? timers.detection : 0;
    const Duration new_ring = fast_exclusion
                                  ? link::exclusion_time(layer_timers(configuration))
                                  : milliseconds{timers.token} + milliseconds{timers.consensus};
    FailoverTimes times{new_ring, new_ring, std::max(config::tolerated_pause(timers), Duration{})};
    if (const auto device = vote_options(configuration).device) {
        // The ring waits for the vote, and qnetd for 1.5 intervals since the node's last heartbeat.
        const Duration interval = device->timeout * 4 / 5;
        const Duration limit = new_ring + device->sync_timeout;
        times.shortest = std::clamp(interval / 2, new_ring, limit);
        times.longest = std::clamp(interval * 3 / 2, new_ring, limit);
    }
    return times;
}

// libknet takes the links to a paused node down, and uses one again only after several pings.
FailoverTimes corosync_times(const Configuration& configuration) {
    FailoverTimes times = failover_times(configuration, false);
    if (configuration.knet()) {
        using std::chrono::milliseconds;
        milliseconds link_returns{configuration.resolved.timers.consensus};
        for (const config::ResolvedLink& each : configuration.resolved.links) {
            link_returns = std::min(link_returns,
                                    milliseconds{each.knet.ping_interval} * each.knet.pong_count);
        }
        times.pause -= std::min<Duration>(times.pause, link_returns);
    }
    return times;
}

// Empty if fast exclusion decides.
std::string_view why_totem_timers(const Configuration& configuration, const AssumedClients& clients,
                                  link::SideQuorum quorum) {
    const link::Config layer = layer_timers(configuration);
    if (clients.fencing && group::under_fencing(layer).detection.count() == 0) {
        return "under Pacemaker, sbd or dlm";
    }
    if (layer.detection.count() == 0) {
        return layer.detection_explicit
                   ? "because the file turns fast_exclusion off"
                   : "because the file sets consensus, or a token_coefficient of 650 or more";
    }
    if (clients.pmxcfs && quorum != link::SideQuorum::kExclusive) {
        return "under pmxcfs, unless the other nodes have quorum by their own votes";
    }
    return {};
}

std::string tenths_text(Duration time) {
    constexpr std::chrono::milliseconds kTenth{100};
    const auto tenths = (time + kTenth / 2) / kTenth;
    return totem::text("{}.{} s", tenths / 10, tenths % 10);
}

std::string forecast_table(const FailoverTimes& before, const FailoverTimes& after, bool survives,
                           bool ha) {
    const auto line = [](std::string_view name, std::string_view left, std::string_view right) {
        return totem::text("{:<32}{:<18} {}\n", name, left, right);
    };
    const auto outage = [survives](const FailoverTimes& times) {
        const std::string from =
            times.shortest != times.longest ? tenths_text(times.shortest) + " to " : "";
        return survives ? from + tenths_text(times.longest) : "until it returns";
    };
    const auto margin = [survives](const FailoverTimes& times) {
        const Duration left = kOutageThatHaSurvives - times.longest;
        return survives && left > Duration{} ? tenths_text(left) : "none";
    };
    return line("", "on corosync", "on totemd") +
           line("A dead node stops writes", outage(before), outage(after)) +
           line("Longest tolerated pause", tenths_text(before.pause), tenths_text(after.pause)) +
           (ha ? line("Margin to HA's watchdog", margin(before), margin(after)) : "");
}

}  // namespace

std::string failover_forecast(const Configuration& configuration, const AssumedClients& clients) {
    if (vote_options(configuration).listed.size() < 2) {
        return "The node list has fewer than two nodes, so there is no failover to compare.\n";
    }
    if (configuration.cluster.quorum.provider.empty()) {
        return "The file names no quorum provider, so there is no failover to compare.\n";
    }
    const SingleFailures failures = single_failures(configuration);
    const bool survives = failures.weakest != link::SideQuorum::kNone;
    const std::string_view reason = why_totem_timers(configuration, clients, failures.weakest);
    const FailoverTimes before = corosync_times(configuration);
    const FailoverTimes after = failover_times(configuration, reason.empty());

    std::string text = forecast_table(before, after, survives, clients.ha);
    const std::string nothing = "This cluster gains nothing in failover time";
    if (!survives) {
        text += nothing + ": quorum needs every node.\n";
    } else if (!reason.empty()) {
        text += totem::text("{}: totemd keeps corosync's timers {}.\n", nothing, reason);
    } else if (after.longest < before.longest) {
        text += totem::text("On totemd, writes go on {} sooner after a node has died.\n",
                            tenths_text(before.longest - after.longest));
    } else if (!configuration.cluster.quorum.device.model.empty()) {
        text += nothing + " in the worst case: both wait for the quorum device.\n";
    } else {
        text += nothing + ": its consensus timeout is very short already.\n";
    }
    if (survives && !failures.fatal.empty()) {
        text += totem::text("If {} dies, the others have no quorum on either.\n", failures.fatal);
    }
    if (after.pause < before.pause) {
        text += totem::text("If your hosts can freeze for more than {}, raise token.\n",
                            tenths_text(after.pause));
    }
    return text;
}

}  // namespace totem::daemon
