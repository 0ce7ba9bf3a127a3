#include "sim/ask/reply.h"

#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "sim/ask/words.h"

namespace sim::ask {

namespace {

Json in_units(const std::optional<Duration>& time, double microseconds_per_unit) {
    if (!time) {
        return nullptr;
    }
    const auto whole = std::chrono::round<std::chrono::microseconds>(*time).count();
    return static_cast<double>(whole) / microseconds_per_unit;
}

Json latencies_json(const Latencies& latencies) {
    return {{"count", latencies.count},
            {"p50_ms", milliseconds_json(latencies.p50)},
            {"p99_ms", milliseconds_json(latencies.p99)}};
}

std::string latency_phrase(const Latencies& latencies) {
    return time_or(latencies.p50) + " (p99 " + time_or(latencies.p99) + ')';
}

}  // namespace

Json seconds_json(const std::optional<Duration>& time) { return in_units(time, 1e6); }

Json milliseconds_json(const std::optional<Duration>& time) { return in_units(time, 1e3); }

Json ids_json(const Cluster& cluster, const NodeList& nodes) {
    Json ids = Json::array();
    for (const std::uint32_t node : nodes) {
        ids.push_back(cluster.nodes[node].id);
    }
    return ids;
}

Json service_json(const Service& service) {
    return {{"delivery", latencies_json(service.delivery)},
            {"writes", latencies_json(service.writes)},
            {"failed_writes", service.failed_writes},
            {"ring_changes", service.ring_changes}};
}

Json opening_json(const std::string& command, const Experiment& experiment) {
    Json nodes = Json::array();
    for (const ClusterNode& node : experiment.cluster.nodes) {
        nodes.push_back({{"id", node.id},
                         {"name", node.name},
                         {"votes", node.votes},
                         {"site", node.site.empty() ? Json() : Json(node.site)}});
    }
    const auto timers = experiment.cluster.timers();
    return {{"command", command},
            {"seed", experiment.seed},
            {"nodes", std::move(nodes)},
            {"device_votes", experiment.cluster.device_votes()},
            {"token_ms", timers.token},
            {"consensus_ms", timers.consensus},
            {"fast_exclusion_ms", timers.detection},
            {"files_follow_quorum", experiment.follows_quorum()},
            {"notes", experiment.cluster.notes}};
}

std::string service_sentence(const Service& service) {
    std::vector<std::string> parts;
    if (service.delivery.count > 0) {
        parts.push_back("a message reaches all nodes in " + latency_phrase(service.delivery));
    }
    if (service.writes.count > 0) {
        parts.push_back("a file write takes " + latency_phrase(service.writes));
    }
    if (service.failed_writes > 0) {
        parts.push_back(counted(service.failed_writes, "write") + " failed");
    }
    return parts.empty() ? "" : capitalised(listed(parts)) + '.';
}

void overrule(report::Answer& answer, const std::optional<std::string>& trouble) {
    if (trouble) {
        answer.grade = report::Grade::kBad;
        answer.verdict = {*trouble};
        answer.figures.clear();
    }
}

void judge_provider(const Cluster& cluster, report::Answer& answer) {
    if (cluster.without_provider) {
        answer.grade = report::Grade::kBad;
        answer.verdict.insert(
            answer.verdict.begin(),
            "The file names no quorum provider, so every side of a split has quorum. The rest "
            "holds "
            "once its section quorum has the line 'provider: corosync_votequorum'.");
    }
}

Reply make_reply(report::Answer answer, Json json) {
    constexpr std::array<const char*, 3> kGrades{"good", "warning", "bad"};
    json["grade"] = kGrades.at(static_cast<std::size_t>(answer.grade));
    json["verdict"] = answer.verdict;
    return {std::move(answer), json.dump(2, ' ', false, Json::error_handler_t::replace) + '\n'};
}

}  // namespace sim::ask
