// What has recently come near a limit, whatever the cause: gaps, slow round trips and rotations,
// and repeated exclusions.
#include <map>
#include <utility>

#include "health/changes.h"
#include "health/checks.h"
#include "health/problems.h"

namespace totem::diagnosis {

namespace {

// A measurement counts as present for this long, and then as past.
constexpr Millis kMarginPresent = 10'000;

// Whether every path to the peer loses frames, or the best one is slow.
bool has_poor_contact(const Facts& facts, NodeId peer) {
    const Timeline present(facts.present);
    const auto paths = present.all({Kind::kPath, facts.self, peer});
    const auto is_lossy = [](const Event* path) { return has(path_findings(*path), Cause::kLoss); };
    const Event* margin = present.first({Kind::kMargin, facts.self, peer});
    return (margin != nullptr && margin->heard.value_or(kNumberMax) < kMarginPresent) ||
           (std::ranges::any_of(paths, is_lossy) &&
            std::ranges::all_of(
                paths, [&](const Event* path) { return is_lossy(path) || path->what == "down"; }));
}

void check_measured(const Facts& facts, const Event& margin, Findings& found) {
    Finding finding{
        .cause = Cause::kSlowRotation,
        .nodes = {facts.self},
        .readings = {{facts.self, margin.duration.value_or(0), margin.fresh.value_or(0)}},
        .past = margin.heard >= kMarginPresent};
    if (margin.what == "gap") {
        finding.cause = Cause::kLongGap;
    } else if (margin.what == "round_trip") {
        finding.cause = Cause::kSlowRoundTrip;
        finding.others = std::exchange(finding.nodes, {margin.peer});
        finding.readings.front().node = margin.peer;
    } else if (margin.what == "missed" || margin.what == "resent") {
        if (std::ranges::any_of(found, [](const Finding& other) {
                return other.cause == Cause::kLoss && other.variant.empty();
            })) {
            return;
        }
        finding.cause = Cause::kRetransmits;
        finding.variant = margin.what;
    } else if (margin.what != "rotation") {
        return;  // of a newer totemd
    }
    // A gap that lasts is listed under its cause.
    if (margin.heard && (finding.cause != Cause::kLongGap || facts.votes.quorate)) {
        merge(found, finding);
    }
}

void note_exclusion(std::map<NodeId, std::vector<Millis>>& times, NodeId node, Millis time,
                    Cause cause) {
    constexpr Millis kSameExclusion = 3000;  // the ring may change twice before it settles
    if (cause == Cause::kCleanStop || cause == Cause::kStaleConfig) {
        return;
    }
    std::vector<Millis>& list = times[node];
    if (list.empty() || time - list.back() >= kSameExclusion) {
        list.push_back(time);
    }
}

}  // namespace

std::map<NodeId, std::vector<Millis>> recent_exclusions(const Facts& facts) {
    const Millis now = facts.present.events.empty() ? 0 : facts.present.events.front().time;
    const Timeline timeline(facts.records);
    std::map<NodeId, std::vector<Millis>> times;
    for (const Event* change :
         timeline.all({Kind::kMembership, facts.self, kNoNode, {now - kRecent, now}})) {
        for (const NodeId peer : change->left) {
            const Finding why = explain_departure(timeline, *change, peer);
            const bool own =
                change->members.size() < change->left.size() || why.nodes == Nodes{facts.self};
            note_exclusion(times, own ? facts.self : peer, change->time, why.cause);
        }
    }
    return times;
}

void check_margins(const Facts& facts, Findings& found) {
    for (const Event* margin : Timeline(facts.present).all({Kind::kMargin})) {
        check_measured(facts, *margin, found);
    }
    for (const ReplicaFacts& replica : facts.replicas) {
        const WriteReport& writes = replica.writes;
        if (writes.gap >= to_millis(kNearReset) && replica.reason == "none") {
            merge(found, {.cause = Cause::kLongGap,
                          .nodes = {replica.node},
                          .variant = "writes",
                          .readings = {{replica.node, writes.gap, to_millis(kResetAfter)}},
                          .past = writes.gap_ago >= kMarginPresent});
        }
    }
    constexpr Millis kGoesOn = 60'000;
    for (const auto& [node, times] : recent_exclusions(facts)) {
        const Millis ago = facts.present.events.front().time - times.back();
        if (times.size() > 1 && facts.find(node) != nullptr) {
            merge(found, {.cause = Cause::kUnsteady,
                          .nodes = {node},
                          .readings = {{node, std::ssize(times), ago}},
                          .past = times.size() == 2 || ago >= kGoesOn});
        }
    }
}

// If this node has poor contact with all others, the fault is its own.
Nodes unsteady_members(const Facts& facts) {
    Nodes nodes = facts.members();
    const std::size_t peers = nodes.size() - 1;
    std::erase_if(nodes, [&facts](NodeId node) { return !has_poor_contact(facts, node); });
    if (nodes.size() > 1 && nodes.size() == peers) {
        nodes = {facts.self};
    }
    for (const auto& [node, times] : recent_exclusions(facts)) {
        if (times.size() > 1 && contains(facts.members(), node)) {
            insert(nodes, node);
        }
    }
    return nodes;
}

}  // namespace totem::diagnosis
