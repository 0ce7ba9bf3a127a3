// What is special about a witness: its paths, its name, its release and its vote.
#include <cstring>
#include <set>
#include <tuple>

#include "health/checks.h"
#include "health/daemon_report.h"
#include "health/timeline.h"

namespace health {

namespace {

// Higher is better. While all are down, the one that has a route tells most.
auto rank_of(const Facts& facts, const Stamped<Path>& path) {
    const bool routed = std::ranges::none_of(facts.host.routes, [&path](const RouteFacts& route) {
        return route.peer == path.peer && path.network == route.network && !route.fault.empty();
    });
    return std::tuple(path.state == PathState::kUp, path.state == PathState::kDegraded, routed,
                      -std::ssize(path_findings(path)), -path.network.value_or(0));
}

// The networks to `peer` beside which a better one has the same address of `witness`.
std::set<Number> repeated_networks(const Facts& facts, NodeId peer, NodeId witness) {
    auto paths = Timeline(facts.present).all<Path>({facts.self, peer});
    std::ranges::sort(paths, std::greater{},
                      [&facts](const auto* path) { return rank_of(facts, *path); });
    std::set<std::string> addresses;
    std::set<Number> repeated;
    for (const auto* path : paths) {
        const auto address = facts.host.running.find(address_setting(witness) +
                                                     std::to_string(path->network.value_or(0)));
        if (address != facts.host.running.end() && !addresses.insert(address->second).second) {
            repeated.insert(path->network);
        }
    }
    return repeated;
}

void drop_repeated_paths(Facts& facts, NodeId peer, NodeId witness) {
    const std::set<Number> repeated = repeated_networks(facts, peer, witness);
    const auto is_repeated = [&](const Event& event) {
        const auto has_end = [&event](NodeId node) {
            return event.stamp().node == node || event.peer() == node;
        };
        return event.is<Path>() && has_end(peer) && has_end(witness) &&
               repeated.contains(event.network());
    };
    std::erase_if(facts.present.events, is_repeated);
    std::erase_if(facts.records.events, is_repeated);
    std::erase_if(facts.host.routes, [&](const RouteFacts& route) {
        return route.peer == peer && repeated.contains(route.network);
    });
}

void check_releases(const Facts& facts, const Nodes& witnesses, Findings& found) {
    for (const ReplicaFacts& replica : facts.replicas) {
        const auto is_newer_node = [&](const ReplicaFacts& other) {
            return !contains(witnesses, other.node) &&
                   (::strverscmp(other.release.c_str(), replica.release.c_str()) > 0 ||
                    (other.hides_witnesses && !replica.hides_witnesses));
        };
        if (replica.release.empty()) {
            continue;
        }
        const bool is_witness = contains(witnesses, replica.node);
        if (is_witness && std::ranges::any_of(facts.replicas, is_newer_node)) {
            merge(found, {Cause::kWitnessRelease, {replica.node}});
        } else if (!is_witness && !replica.hides_witnesses) {
            merge(found, {Cause::kWitnessShown, {replica.node}, witnesses});
        }
    }
}

// A keeper's extra votes are only for a while.
void check_even_votes(const Facts& facts, Findings& found) {
    const Nodes odd =
        facts.where([](const NodeFacts& node) { return node.witness && node.votes % 2 != 0; });
    const std::int64_t votes = facts.votes.listed;
    if (!odd.empty() && votes != 0 && votes % 2 == 0 && facts.keepers().empty()) {
        found.push_back(
            {.cause = Cause::kWitnessEven, .nodes = odd, .detail = std::to_string(votes)});
    }
}

void add_notes(const Facts& facts, const Nodes& witnesses, Finding& finding) {
    if (finding.cause == Cause::kFilesDown &&
        std::ranges::find_first_of(finding.nodes, witnesses) != finding.nodes.end()) {
        finding.notes.emplace_back(
            "Until cfsd runs on the witness again, an outdated node could write alone, and undo "
            "changes.");
    }
    const bool undone = finding.cause == Cause::kOverrideKept ||
                        (finding.cause == Cause::kSavedChanges && facts.changes_undone);
    if (undone && facts.votes.device != 0) {
        finding.notes.emplace_back(kDeviceHoldsNoFiles);
    }
}

}  // namespace

void join_repeated_paths(Facts& facts) {
    for (const NodeId witness : facts.witnesses()) {
        const auto is_peer = [&](const NodeFacts& node) {
            return witness == facts.self || witness == node.id;
        };
        for (const NodeId peer : facts.where(is_peer)) {
            drop_repeated_paths(facts, peer, witness);
        }
    }
}

void check_witnesses(const Facts& facts, Findings& found) {
    const Nodes witnesses = facts.witnesses();
    for (Finding& finding : found) {
        add_notes(facts, witnesses, finding);
    }
    if (witnesses.empty()) {
        return;
    }
    if (!facts.host.unresolved.empty()) {
        found.push_back({Cause::kWitnessName, facts.host.unresolved, {facts.self}});
    }
    check_releases(facts, witnesses, found);
    check_even_votes(facts, found);
}

}  // namespace health
