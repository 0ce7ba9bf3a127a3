#include "sim/experiment/reason.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "sim/experiment/setup.h"
#include "sim/workload/ha_service.h"

namespace sim {

namespace {

// Names the cause for each moment of one node's gap.
class CauseFinder {
  public:
    CauseFinder(const Observation& seen, std::uint32_t node, Duration renewed_at)
        : seen_(&seen), node_(node), renewed_at_(renewed_at) {}

    // The times up to `until` at which the cause may change, with both ends.
    [[nodiscard]] std::set<Duration> moments(Duration until) const;
    [[nodiscard]] ReasonPart cause_at(Duration at) const;

  private:
    using State = std::vector<NodeState>::const_iterator;

    [[nodiscard]] State state_of(std::uint32_t node, Duration at) const {
        return std::prev(std::ranges::upper_bound(seen_->nodes[node], at, {}, &NodeState::at));
    }
    // The ring ends so soon after this state that cfsd may have had no time to finish.
    [[nodiscard]] bool ring_ends_soon(State state) const;
    // Nothing hinders the node for so long around this state that HA must have tried to write.
    [[nodiscard]] bool spans_a_round(State state) const;
    // What holds up those of these nodes that a write or an exchange may be waiting for.
    [[nodiscard]] ReasonPart cause_among(const NodeList& nodes, Duration at, bool exchange) const;

    const Observation* seen_;
    std::uint32_t node_;
    Duration renewed_at_;
};

std::set<Duration> CauseFinder::moments(Duration until) const {
    std::set<Duration> all{renewed_at_, until};
    const auto add = [&](Duration at) { all.insert(std::clamp(at, renewed_at_, until)); };
    add(renewed_at_ + HaService::kRound);
    for (const std::vector<NodeState>& states : seen_->nodes) {
        std::ranges::for_each(states, add, &NodeState::at);
    }
    for (const DiskWait& wait : seen_->disk_waits) {
        add(wait.from);
        add(wait.until);
    }
    return all;
}

bool CauseFinder::ring_ends_soon(State state) const {
    const auto end = seen_->nodes[node_].end();
    const auto next = std::find_if(state, end, [&](const NodeState& each) {
        return each.ring != state->ring || each.cause == Cause::kNoRing || each.writable;
    });
    return next != end && !next->writable && next->at - state->at < HaService::kRound;
}

bool CauseFinder::spans_a_round(State state) const {
    const std::vector<NodeState>& states = seen_->nodes[node_];
    const auto hindered = [](const NodeState& each) { return each.cause != Cause::kNone; };
    const auto first = std::find_if(std::make_reverse_iterator(state), states.rend(), hindered);
    const auto next = std::find_if(state, states.end(), hindered);
    const Duration from = std::max<Duration>(first.base()->at, renewed_at_ + HaService::kRound);
    return (next == states.end() ? seen_->length : next->at) - from >= HaService::kRound;
}

ReasonPart CauseFinder::cause_among(const NodeList& nodes, Duration at, bool exchange) const {
    std::map<Cause, NodeMask> found;
    for (const std::uint32_t node : nodes) {
        found[state_of(node, at)->cause] |= mask_of(node);
    }
    for (const DiskWait& wait : seen_->disk_waits) {
        if (wait.from <= at && at < wait.until && std::ranges::binary_search(nodes, wait.node)) {
            found[Cause::kSlowDisk] |= mask_of(wait.node);
        }
    }
    for (const Cause cause : {Cause::kSlowDisk, Cause::kCfsdHung, Cause::kDiskFull,
                              Cause::kCfsdDown, Cause::kCatchingUp}) {
        const bool stops_writes = cause == Cause::kSlowDisk || cause == Cause::kCfsdHung;
        if (found.contains(cause) && (exchange || stops_writes)) {
            return {.cause = cause, .nodes = nodes_of_mask(found[cause])};
        }
    }
    return {};
}

ReasonPart CauseFinder::cause_at(Duration at) const {
    const auto state = state_of(node_, at);
    if (state->writable && at < renewed_at_ + HaService::kRound) {
        return {};
    }
    if (state->quarantined && state->cause != Cause::kNone) {
        return {.cause = Cause::kQuarantine, .nodes = {node_}};
    }
    const auto unless = [&](const ReasonPart& deeper, Cause cause) {
        return deeper.cause != Cause::kNone ? deeper : ReasonPart{.cause = cause, .nodes = {node_}};
    };
    switch (state->cause) {
        case Cause::kNone:
            return unless(
                cause_among(state->members, at, false),
                !state->writable || spans_a_round(state) ? Cause::kSlowWrites : Cause::kNone);
        case Cause::kNoQuorum:
            return {.cause = Cause::kNoQuorum, .nodes = state->members};
        case Cause::kExchange:
            return unless(cause_among(state->members, at, true),
                          ring_ends_soon(state) ? Cause::kNoRing : Cause::kExchange);
        case Cause::kCatchingUp:
            return unless(cause_among({node_}, at, false), Cause::kCatchingUp);
        case Cause::kTooFewReplicas:
            return unless(cause_among(state->members, at, true), Cause::kReadOnly);
        default:
            return {.cause = state->cause, .nodes = {node_}};
    }
}

// Of several rings without quorum, the one that lasted longest is named. Other nodes' daemons and
// full disks do not matter beside the node's own.
NodeList nodes_behind(Cause cause, std::uint32_t node, const std::map<NodeList, Duration>& times) {
    NodeMask all = 0;
    for (const auto& [nodes, time] : times) {
        all |= mask_of_nodes(nodes);
    }
    if (cause == Cause::kNoQuorum) {
        const auto time = [](const auto& each) { return each.second; };
        all = mask_of_nodes(std::ranges::max_element(times, {}, time)->first);
    } else if (cause != Cause::kSlowDisk && (all & mask_of(node)) != 0) {
        all = mask_of(node);
    }
    return all == mask_of(node) ? NodeList{} : nodes_of_mask(all);
}

// Every quarantine begins with rings that do not form, so it outranks up to twice as much of that.
void rank(std::vector<ReasonPart>& parts) {
    std::ranges::stable_sort(parts, std::greater{}, [](const ReasonPart& part) {
        return std::pair(part.cause != Cause::kNone, part.time);
    });
    const auto quarantine = std::ranges::find(parts, Cause::kQuarantine, &ReasonPart::cause);
    if (quarantine != parts.end() && parts.front().cause == Cause::kNoRing &&
        2 * quarantine->time >= parts.front().time) {
        std::rotate(parts.begin(), quarantine, std::next(quarantine));
    }
}

// Of the time from the first moment to the last.
std::vector<ReasonPart> parts_of(const Observation& seen, std::uint32_t node,
                                 const CauseFinder& finder, const std::set<Duration>& moments) {
    std::map<Cause, std::map<NodeList, Duration>> times;
    std::string read_only;
    for (auto at = moments.begin(); std::next(at) != moments.end(); ++at) {
        const ReasonPart found = finder.cause_at(*at);
        times[found.cause][found.nodes] += *std::next(at) - *at;
        if (found.cause == Cause::kReadOnly) {
            const auto next = std::ranges::upper_bound(seen.nodes[node], *at, {}, &NodeState::at);
            read_only = std::prev(next)->read_only;
        }
    }
    std::vector<ReasonPart> parts;
    for (const auto& [cause, by_nodes] : times) {
        parts.push_back({.cause = cause,
                         .nodes = nodes_behind(cause, node, by_nodes),
                         .read_only = cause == Cause::kReadOnly ? read_only : ""});
        for (const auto& each : by_nodes) {
            parts.back().time += each.second;
        }
    }
    rank(parts);
    return parts;
}

// A name alone may not say what the fault does.
void add_fault(const Experiment& experiment, Incident incident, std::vector<ReasonFault>& faults) {
    const std::string name = std::exchange(incident.name, "");
    const std::string what = describe(incident, experiment.cluster);
    const std::string text = name.empty() ? what : name + " (" + what + ')';
    const Duration until =
        is_command(incident.kind) ? incident.at : end_of(incident, experiment.length);
    auto same = std::ranges::find(faults, text, &ReasonFault::text);
    if (same == faults.end()) {
        same = faults.insert(same, {text, 0, incident.at, until});
    }
    ++same->entries;
    same->from = std::min(same->from, incident.at);
    same->until = std::max(same->until, until);
}

// What a command has done lasts.
void add_faults(const Experiment& experiment, Reason& reason) {
    std::map<Duration, std::vector<Incident>> over;
    for (const Incident& incident : experiment.timeline) {
        if (incident.at >= reason.until) {
            continue;
        }
        const Duration end = end_of(incident, reason.until);
        if (is_command(incident.kind) || end > reason.from) {
            add_fault(experiment, incident, reason.faults);
        } else {
            over[end].push_back(incident);
        }
    }
    reason.faults_were_over = reason.faults.empty() && !over.empty();
    if (reason.faults_were_over) {
        for (const Incident& incident : over.rbegin()->second) {
            add_fault(experiment, incident, reason.faults);
        }
    }
}

}  // namespace

Reason reason_of(const Experiment& experiment, const Observation& seen, std::uint32_t node,
                 Duration from, Duration until) {
    const CauseFinder finder(seen, node, from);
    Reason reason{from, until, parts_of(seen, node, finder, finder.moments(until))};
    add_faults(experiment, reason);
    return reason;
}

Reason reason_at_end(const Experiment& experiment, const Observation& seen, std::uint32_t node) {
    return reason_of(experiment, seen, node, seen.length - Duration{1}, seen.length);
}

}  // namespace sim
