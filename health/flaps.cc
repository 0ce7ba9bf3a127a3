#include "health/flaps.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "health/notifier.h"
#include "health/repeats.h"

namespace health {

namespace {

constexpr Millis kSameReturn = 2000;  // the networks of one line return within this time
constexpr Millis kSteadyAfter = std::chrono::milliseconds(Repeats::kGoesOn).count();

// What a flapping line causes on any node, since the whole ring waits.
constexpr std::array kRingSymptoms{Cause::kWritesSlow, Cause::kSlowRotation,  Cause::kRetransmits,
                                   Cause::kLagging,    Cause::kLowRedundancy, Cause::kUnchecked};
// What it causes on the node behind it, or between that node and others.
constexpr std::array kNodeSymptoms{
    Cause::kFlapping,     Cause::kSilent,        Cause::kIsolated,        Cause::kNotReceiving,
    Cause::kUnresponsive, Cause::kUnsteady,      Cause::kUnsteadyNetwork, Cause::kInterfaceDown,
    Cause::kNoRoute,      Cause::kNetworkCut,    Cause::kOneWay,          Cause::kLoss,
    Cause::kLatency,      Cause::kSlowRoundTrip, Cause::kLastNetwork,     Cause::kNoQuorum,
    Cause::kDeviceNoVote, Cause::kLongGap,       Cause::kCatchingUp,      Cause::kWritesFail};

// The silence of a whole peer is not recorded for its paths, but the end of it is.
bool ends_silence(const Facts& facts, const Stamped<Path>& up) {
    const Timeline past(facts.records);
    const auto* lost = past.last<Lost>({facts.self, up.peer, {0, up.time}});
    const bool stopped = lost != nullptr && lost->reason == LossReason::kLeft;
    const auto had_no_contact = [&](const Stamped<Path>* path) {
        const auto same = [path](const Path& other) { return other.network == path->network; };
        const auto* before = past.last<Path>({facts.self, up.peer, {0, up.time - 1}}, same);
        const Period around{up.time - kSameReturn, up.time + kSameReturn};
        if (before != nullptr && before->state != PathState::kUp) {
            return before->state != PathState::kDegraded;
        }
        return past.first<Path>({facts.self, up.peer, around}, same) != nullptr;
    };
    return !stopped && std::ranges::all_of(Timeline(facts.present).all<Path>({facts.self, up.peer}),
                                           had_no_contact);
}

std::vector<Millis> returns_of(const Facts& facts, NodeId peer, const Period& period) {
    std::vector<Millis> times;
    for (const auto* up :
         Timeline(facts.records)
             .all<Path>({facts.self, peer, period}, having(&Path::state, PathState::kUp))) {
        if ((times.empty() || up->time - times.back() > kSameReturn) && ends_silence(facts, *up)) {
            times.push_back(up->time);
        }
    }
    return times;
}

bool contact_flaps(const Facts& facts, const Stamped<Peer>& peer) {
    const Timeline past(facts.records);
    const Period lately{peer.time - 2 * kSteadyAfter};
    const auto rejoined = [&](const Membership& ring) { return contains(ring.joined, peer.peer); };
    // A relay or the ring's timeouts may have bridged each outage.
    const bool harmless =
        contains(facts.members(), peer.peer) &&
        past.first<Membership>({facts.self, kNoNode, lately}, rejoined) == nullptr &&
        past.first<ContactLost>({facts.self, kNoNode, lately}) == nullptr;
    const std::vector<Millis> times = returns_of(facts, peer.peer, lately);
    if (harmless || times.empty() || peer.time - times.back() >= kSteadyAfter) {
        return false;
    }
    // The second outage counts while it is young. If the node has died, that gives no message.
    return (times.size() > 1 && times.back() - times[times.size() - 2] < kSteadyAfter) ||
           (!hears(peer) && peer.heard.value_or(kNumberMax) < to_millis(Incidents::kSettle));
}

// It names the smaller side of the line, or both if they are equal.
Finding flapping_line(const Facts& facts) {
    Nodes far;
    for (const auto* peer : Timeline(facts.present).all<Peer>({facts.self})) {
        if (contact_flaps(facts, *peer)) {
            insert(far, peer->peer);
        }
    }
    Nodes near;
    std::ranges::set_difference(facts.members(), far, std::back_inserter(near));
    Finding finding{.cause = Cause::kFlapping, .variant = "line"};
    if (near.size() == far.size()) {
        finding.variant = "halves";
        std::ranges::merge(near, far, std::back_inserter(finding.nodes));
    } else {
        finding.nodes = near.size() < far.size() ? near : far;
    }
    return finding;
}

}  // namespace

Nodes reconnected(const Facts& facts, const Period& period) {
    return facts.where(
        [&](const NodeFacts& node) { return !returns_of(facts, node.id, period).empty(); });
}

bool may_follow_from_flapping(Cause cause) {
    return std::ranges::count(kRingSymptoms, cause) + std::ranges::count(kNodeSymptoms, cause) != 0;
}

void fold_flapping(const Facts& facts, std::vector<Finding>& found) {
    Finding line = flapping_line(facts);
    // Quarantine also knows of nodes whose paths are not measured, or whose totemd keeps stopping.
    const auto held = std::ranges::find(found, Cause::kFlapping, &Finding::cause);
    if (line.nodes.empty() && held != found.end()) {
        line = *held;
    }
    if (line.nodes.empty()) {
        return;
    }
    const bool own = contains(line.nodes, facts.self);
    const auto flap = [&line](const Nodes& nodes) {
        return !nodes.empty() && std::ranges::includes(line.nodes, nodes);
    };
    std::erase_if(found, [&](const Finding& finding) {
        const bool ring_waits =
            std::ranges::count(kRingSymptoms, finding.cause) != 0 ||
            (finding.cause == Cause::kNoQuorum && facts.votes.returns_by_itself());
        const bool names_it =
            flap(finding.nodes) || (finding.cause != Cause::kNoQuorum && flap(finding.others));
        return ring_waits || (may_follow_from_flapping(finding.cause) && (own || names_it));
    });
    // It stands for this node's lost quorum too.
    line.severity = own ? Severity::kCritical : Severity::kMinor;
    found.insert(found.begin(), line);
}

}  // namespace health
