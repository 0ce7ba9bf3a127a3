// What has recently come near a limit, whatever the cause: gaps, slow round trips and rotations,
// and faults that repeat.
#include <map>
#include <utility>

#include "health/changes.h"
#include "health/checks.h"
#include "health/flaps.h"
#include "health/problems.h"
#include "health/repeats.h"

namespace health {

namespace {

// A measurement counts as present for this long, and then as past.
constexpr Millis kMarginPresent = 10'000;
// Events that are this close to a membership change belong to it.
constexpr Millis kAroundChange = 10'000;

Period around(const Stamp& event) {
    return {event.time - kAroundChange, event.time + kAroundChange};
}

// `finding` is about one node.
Finding repeated(Finding finding, std::int64_t count, Millis ago) {
    finding.readings = {{finding.nodes.front(), count, std::max<Millis>(ago, 0)}};
    finding.past = count < Repeats::kLeast || ago >= to_millis(Repeats::kGoesOn);
    return finding;
}

// The node's recent long pauses; empty if they are too few to count.
std::vector<const Stamped<Paused>*> repeated_pauses(const Facts& facts, NodeId node) {
    auto pauses = Timeline(facts.records)
                      .all<Paused>({node, kNoNode, {now_of(facts) - kRecent}},
                                   having(&Paused::length, Pause::kLong));
    return std::ssize(pauses) < Repeats::kLeast ? std::vector<const Stamped<Paused>*>{} : pauses;
}

// A node that does not run answers late, whatever the network does.
bool follows_from_pause(const Facts& facts, const Stamped<Margin>& round_trip) {
    const Millis slow_at = round_trip.time - round_trip.ago.value_or(0);
    const Period before{slow_at - kMarginPresent, slow_at};
    return std::ranges::any_of(Nodes{facts.self, round_trip.peer}, [&](NodeId node) {
        return Timeline(facts.records).first<Paused>({node, kNoNode, before}) != nullptr;
    });
}

// Whether every path to the peer loses frames, or the best one is slow.
bool has_poor_contact(const Facts& facts, NodeId peer) {
    const Timeline present(facts.present);
    const auto paths = present.all<Path>({facts.self, peer});
    const auto is_lossy = [](const Stamped<Path>* path) {
        return has(path_findings(*path), Cause::kLoss);
    };
    const auto* margin = present.first<Margin>({facts.self, peer});
    return (margin != nullptr && margin->ago.value_or(kNumberMax) < kMarginPresent) ||
           (std::ranges::any_of(paths, is_lossy) &&
            std::ranges::all_of(paths, [&](const Stamped<Path>* path) {
                return is_lossy(path) || path->state == PathState::kDown;
            }));
}

void check_measured(const Facts& facts, const Stamped<Margin>& margin, Findings& found) {
    Finding finding{
        .cause = Cause::kSlowRotation,
        .nodes = {facts.self},
        .readings = {{facts.self, margin.longest.value_or(0), margin.limit.value_or(0)}},
        .past = margin.ago >= kMarginPresent};
    if (margin.gauge == Gauge::kGap) {
        finding.cause = Cause::kLongGap;
    } else if (margin.gauge == Gauge::kRoundTrip) {
        if (follows_from_pause(facts, margin)) {
            return;
        }
        finding.cause = Cause::kSlowRoundTrip;
        finding.others = std::exchange(finding.nodes, {margin.peer});
        finding.readings.front().node = margin.peer;
    } else if (margin.gauge == Gauge::kMissed || margin.gauge == Gauge::kResent) {
        if (std::ranges::any_of(found, [](const Finding& other) {
                return other.cause == Cause::kLoss && other.variant.empty();
            })) {
            return;
        }
        finding.cause = Cause::kRetransmits;
        finding.variant = margin.gauge.text;
    } else if (margin.gauge == Gauge::kDevice && !facts.device.paused) {
        finding =
            repeated({.cause = Cause::kDeviceNoVote, .nodes = {facts.self}, .variant = "repeated"},
                     margin.lost_votes.value_or(0), margin.ago.value_or(0));
    } else if (margin.gauge != Gauge::kRotation) {
        return;  // of a paused device, or of a newer totemd
    }
    // A gap that lasts is listed under its cause.
    if (margin.ago && (finding.cause != Cause::kLongGap || facts.votes.quorate)) {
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

// Whether the peer lost every other node too, when this node lost it.
bool was_alone_too(const Timeline& timeline, const Stamped<Membership>& change, NodeId peer) {
    return change.left.size() > 1 && std::ranges::all_of(change.left, [&](NodeId other) {
               return other == peer ||
                      timeline.first<Lost>({peer, other, around(change)}) != nullptr;
           });
}

// When a third node vanishes from a forming ring, two sound ones can each see the other rejoin.
bool is_bystander(const Facts& facts, const Stamped<Membership>& change, NodeId peer) {
    if (!contains(change.joined, peer)) {
        return false;
    }
    const Millis began = change.time - change.cause_within.value_or(0);
    const Nodes back = reconnected(facts, {began - kAroundChange, change.time});
    return !back.empty() && !contains(back, peer);
}

void note_exclusions(const Facts& facts, const Stamped<Membership>& change,
                     std::map<NodeId, std::vector<Millis>>& times) {
    const Timeline timeline(facts.records);
    for (const NodeId peer : change.left) {
        if (is_bystander(facts, change, peer)) {
            continue;
        }
        const Finding why = explain_departure(timeline, change, peer);
        const bool own =
            change.members.size() < change.left.size() || why.nodes == Nodes{change.node};
        if (own) {
            note_exclusion(times, change.node, change.time, why.cause);
        }
        if (!own || was_alone_too(timeline, change, peer)) {
            note_exclusion(times, peer, change.time, why.cause);
        }
    }
}

// A node that keeps falling silent loses quorum each time, although it is no longer excluded.
void note_lapses(const Facts& facts, std::map<NodeId, std::vector<Millis>>& times) {
    const Timeline timeline(facts.records);
    const auto changes_members = [](const Stamped<Membership>* change) {
        return !change->left.empty() || !change->joined.empty();
    };
    for (const auto* lapse :
         timeline.all<ContactLost>({kNoNode, kNoNode, {now_of(facts) - kRecent}})) {
        const Period period = around(*lapse);
        const auto* before = timeline.last<Membership>({facts.self, kNoNode, {0, lapse->time}});
        if ((before == nullptr || contains(before->members, lapse->node)) &&
            std::ranges::none_of(timeline.all<Membership>({facts.self, kNoNode, period}),
                                 changes_members)) {
            std::vector<Millis>& list = times[lapse->node];
            list.insert(std::ranges::upper_bound(list, lapse->time), lapse->time);
        }
    }
}

void check_exclusions(const Facts& facts, Findings& found) {
    auto exclusions = recent_exclusions(facts);
    std::erase_if(exclusions, [&facts](const auto& entry) {
        return entry.second.size() < 2 || facts.find(entry.first) == nullptr;
    });
    const bool all = exclusions.size() > 2 && exclusions.size() == facts.nodes.size();
    for (const auto& [node, times] : exclusions) {
        merge(found,
              repeated({.cause = Cause::kUnsteady, .nodes = {node}, .variant = all ? "all" : ""},
                       std::ssize(times), now_of(facts) - times.back()));
    }
}

void check_pauses(const Facts& facts, NodeId node, Findings& found) {
    const auto pauses = repeated_pauses(facts, node);
    if (pauses.empty()) {
        return;
    }
    std::erase_if(found, [node](const Finding& single) {
        return single.cause == Cause::kPause && single.nodes == Nodes{node};
    });
    merge(found, repeated({Cause::kPause, {node}, {}, {*pauses.back()}, "repeated"},
                          std::ssize(pauses), now_of(facts) - pauses.back()->time));
}

// The paths of a node that leaves or joins do not all change at the same moment.
bool peer_left_or_joined(const Timeline& timeline, const Stamped<Path>& path) {
    return std::ranges::any_of(timeline.all<Membership>({path.node, kNoNode, around(path)}),
                               [&path](const Stamped<Membership>* change) {
                                   return contains(change->left, path.peer) ||
                                          contains(change->joined, path.peer);
                               });
}

void check_path_failures(const Facts& facts, NodeId peer, Findings& found) {
    const Timeline timeline(facts.records);
    std::map<Number, bool> was_down;  // by network, as is the next
    std::map<Number, std::vector<Millis>> failures;
    for (const auto* path : timeline.all<Path>({facts.self, peer, {now_of(facts) - kRecent}})) {
        const bool down = path->state == PathState::kDown;
        const bool fails = !std::exchange(was_down[path->network], down) && down;
        if (fails && path->in != Fault::kNotConfigured && !peer_left_or_joined(timeline, *path)) {
            failures[path->network].push_back(path->time);
        }
    }
    for (const auto& [network, times] : failures) {
        if (std::ssize(times) >= Repeats::kLeast) {
            merge(found, repeated({.cause = Cause::kUnsteadyNetwork,
                                   .nodes = {peer},
                                   .others = {facts.self},
                                   .detail = std::to_string(network.value_or(0))},
                                  std::ssize(times), now_of(facts) - times.back()));
        }
    }
}

// A cfsd that stays down has a finding of its own.
void check_restarts(const Facts& facts, Findings& found) {
    const bool runs = !facts.replicas.empty() && facts.replicas.front().presence != Presence::kDown;
    for (const DaemonFacts& daemon : facts.host.daemons) {
        if (runs && daemon.program == "cfsd" && daemon.restarts >= Repeats::kLeast &&
            daemon.started_ago < kRecent) {
            found.push_back(repeated({Cause::kFilesCrashes, {facts.self}}, daemon.restarts,
                                     daemon.started_ago));
        }
    }
}

}  // namespace

std::map<NodeId, std::vector<Millis>> recent_exclusions(const Facts& facts) {
    const Millis now = now_of(facts);
    const Timeline timeline(facts.records);
    std::map<NodeId, std::vector<Millis>> times;
    for (const auto* change :
         timeline.all<Membership>({facts.self, kNoNode, {now - kRecent, now}})) {
        note_exclusions(facts, *change, times);
    }
    note_lapses(facts, times);
    return times;
}

void check_margins(const Facts& facts, Findings& found) {
    for (const auto* margin : Timeline(facts.present).all<Margin>({})) {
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
        } else if (writes.disk_wait >= to_millis(kNearReset) && replica.reason == "none") {
            merge(found, {.cause = Cause::kLongGap,
                          .nodes = {replica.node},
                          .variant = "disks",
                          .readings = {{replica.node, writes.disk_wait}},
                          .past = writes.disk_wait_ago >= kMarginPresent});
        }
    }
    check_exclusions(facts, found);
    check_restarts(facts, found);
    for (const NodeFacts& node : facts.nodes) {
        check_pauses(facts, node.id, found);
        check_path_failures(facts, node.id, found);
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
    auto exclusions = recent_exclusions(facts);
    for (const NodeId node : facts.members()) {
        if (exclusions[node].size() > 1 || !repeated_pauses(facts, node).empty()) {
            insert(nodes, node);
        }
    }
    return nodes;
}

}  // namespace health
