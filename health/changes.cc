#include "health/changes.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <span>

namespace health {

namespace {

// How far the times of two nodes may differ.
constexpr Millis kClockSlack = 1000;
// A daemon that starts has begun to join after this long, unless something else keeps it out.
constexpr Millis kJoinsWithin = 30'000;

// From the earliest time at which the cause of a membership change can have begun.
Period period_of(const Event& change) {
    return {change.time - change.duration.value_or(0) - kClockSlack, change.time + kClockSlack};
}

// The same for the departure of `peer`, which nothing from before its last arrival explains.
Period period_of(const Timeline& timeline, const Event& change, NodeId peer) {
    Period period = period_of(change);
    for (const Event* earlier :
         timeline.all({Kind::kMembership, timeline.self(), kNoNode, period})) {
        if (earlier->id < change.id && contains(earlier->joined, peer)) {
            period.from = earlier->time;
        }
    }
    return period;
}

// From the start of that period until the peer is back.
Period absence_of(const Timeline& timeline, const Event& change, NodeId peer) {
    const Event* arrival = timeline.arrival(peer, change);
    return {period_of(timeline, change, peer).from,
            arrival == nullptr ? Period{}.to : arrival->time + kClockSlack};
}

// The peer's kLost event about this node. One that it recorded as it returned from its previous
// absence belongs to that.
const Event* account_of(const Timeline& timeline, const Event& change, NodeId peer) {
    const auto during = [&](const Event& departure) {
        return Query{Kind::kLost, peer, timeline.self(), absence_of(timeline, departure, peer)};
    };
    std::vector<const Event*> accounts = timeline.all(during(change));
    if (const Event* previous = timeline.departure(peer, change.id)) {
        std::erase(accounts, timeline.first(during(*previous)));
    }
    return accounts.empty() ? nullptr : accounts.front();
}

std::optional<Finding> finding_if(const Event* event) {
    return event == nullptr ? std::nullopt : std::optional(finding_of(*event));
}

// The others kept this node out of their ring at some time in the period.
std::optional<Finding> own_quarantine(const Timeline& timeline, const Period& period) {
    const NodeId self = timeline.self();
    const Event* start = timeline.last({Kind::kStarted, self, kNoNode, {0, period.to}});
    const Event* event = timeline.last({Kind::kWithdrawn, self, self, period, "held"});
    if (event == nullptr) {
        event = timeline.last(
            {Kind::kWithdrawn, self, self, {start == nullptr ? 0 : start->time, period.from}});
    }
    return finding_if(event != nullptr && event->what == "held" ? event : nullptr);
}

// A fault of `node` itself that keeps it out of a ring.
std::optional<Finding> local_fault(const Timeline& timeline, NodeId node, const Period& period) {
    for (const Event* event :
         {timeline.last({Kind::kPaused, node, kNoNode, period, "long"}),
          timeline.last({Kind::kInterface, node, kNoNode, period, "down"}),
          timeline.last({Kind::kWithdrawn, kNoNode, node, period, "unresponsive"})}) {
        if (event != nullptr) {
            return finding_of(*event);
        }
    }
    return std::nullopt;
}

// One node's leaving of one membership. Each rule gives nothing if it does not apply.
class Departure {
  public:
    Departure(const Timeline& timeline, const Event& change, NodeId peer)
        : timeline_(&timeline),
          change_(&change),
          peer_(peer),
          period_(period_of(timeline, change, peer)),
          absence_(absence_of(timeline, change, peer)),
          account_(account_of(timeline, change, peer)) {
        for (const Event* lost : timeline.all({Kind::kLost, kNoNode, peer, period_})) {
            if (lost->node == self() && lost->id < change.id) {
                lost_ = *lost;
            } else if (lost->node != self()) {
                add_witness(*lost);
            }
        }
    }

    [[nodiscard]] Finding explain() const {
        for (const auto rule : {&Departure::stopped, &Departure::died, &Departure::faulty_node,
                                &Departure::misconfigured, &Departure::one_direction,
                                &Departure::faulty_path, &Departure::cut_off}) {
            if (auto finding = (this->*rule)()) {
                return with_sightings(std::move(*finding));
            }
        }
        return with_sightings(symptom());
    }

  private:
    [[nodiscard]] NodeId self() const { return timeline_->self(); }

    // A node may have lost the peer twice in the period. The time nearest to the change counts.
    void add_witness(const Event& lost) {
        const auto other = std::ranges::find(witnesses_, lost.node, &Event::node);
        if (other == witnesses_.end()) {
            witnesses_.push_back(lost);
        } else if (std::abs(lost.time - change_->time) < std::abs(other->time - change_->time)) {
            *other = lost;
        }
    }

    // The leave message is sent once. A copy can be lost, or overtaken by the new ring.
    [[nodiscard]] bool announced_leave() const {
        return lost_.what == "left" || std::ranges::any_of(witnesses_, [this](const Event& lost) {
                   return lost.what == "left" && contains(change_->members, lost.node);
               });
    }

    [[nodiscard]] Finding with_sightings(Finding finding) const {
        if (announced_leave()) {
            return finding;
        }
        if (lost_.kind == Kind::kLost) {
            finding.evidence.push_back(lost_);
        }
        if (account_ != nullptr) {
            finding.evidence.push_back(*account_);
        }
        finding.evidence.insert(finding.evidence.end(), witnesses_.begin(), witnesses_.end());
        if (const Event* event = timeline_->last({Kind::kContactLost, self(), kNoNode, period_})) {
            finding.evidence.push_back(*event);
        }
        return finding;
    }

    [[nodiscard]] std::optional<Finding> stopped() const {
        const Event* stop = timeline_->first({Kind::kStopped, peer_, kNoNode, period_});
        if (stop != nullptr && (lost_.what == "left" || account_ == nullptr)) {
            return finding_of(*stop);
        }
        if (!announced_leave()) {
            return finding_if(timeline_->last({Kind::kKilled, self(), peer_, period_}));
        }
        const Period now{change_->time - kClockSlack, change_->time + kClockSlack};
        return finding_if(timeline_->last({Kind::kStaleConfig, self(), peer_, now}))
            .value_or(Finding{Cause::kCleanStop, {peer_}});
    }

    // If it lived to record the loss of this node, its end came later and is not the cause.
    [[nodiscard]] std::optional<Finding> died() const {
        const Event* start = timeline_->first({Kind::kStarted, peer_, kNoNode, absence_});
        if (start == nullptr || (start->what != "crash" && start->what != "reset") ||
            (account_ != nullptr && account_->id < start->id)) {
            return std::nullopt;
        }
        return finding_of(*start);
    }

    [[nodiscard]] std::optional<Finding> faulty_node() const {
        const auto own = local_fault(*timeline_, self(), period_);
        const auto fault = own ? own : local_fault(*timeline_, peer_, period_);
        return fault ? fault : own_quarantine(*timeline_, period_);
    }

    [[nodiscard]] std::optional<Finding> misconfigured() const {
        for (const Event* event : {timeline_->last({Kind::kDuplicateId, kNoNode, peer_, period_}),
                                   timeline_->last({Kind::kKey, self(), peer_, period_})}) {
            if (event != nullptr) {
                return finding_of(*event);
            }
        }
        return std::nullopt;
    }

    [[nodiscard]] std::optional<Finding> one_direction() const {
        if (one_way(lost_)) {
            return Finding{Cause::kOneWay, {self()}, {peer_}};
        }
        if (account_ != nullptr && one_way(*account_)) {
            return Finding{Cause::kOneWay, {peer_}, {self()}};
        }
        return std::nullopt;
    }

    // A bad path explains nothing about a peer that may be dead.
    [[nodiscard]] std::optional<Finding> faulty_path() const {
        if (const Event* held =
                timeline_->last({Kind::kWithdrawn, kNoNode, peer_, period_, "held"})) {
            return finding_of(*held);
        }
        const bool withdrawn = lost_.what == "withdrawn";
        const bool lossy = lost_.in == "lossy" && (hears(lost_) || account_ != nullptr);
        if (!hears(lost_) && !withdrawn && !lossy && lost_.what != "cannot_receive") {
            return std::nullopt;
        }
        const Event* start = timeline_->last({Kind::kStarted, self(), kNoNode, {0, change_->time}});
        std::map<Number, const Event*> paths;
        for (const Event* path : timeline_->all(
                 {Kind::kPath, self(), peer_, {start == nullptr ? 0 : start->time, period_.to}})) {
            paths[path->network] = path;
        }
        for (const auto& [network, path] : paths) {
            if (auto findings = path_findings(*path); !findings.empty()) {
                return findings.front();
            }
        }
        if (const Event* event =
                timeline_->last({Kind::kWithdrawn, kNoNode, peer_, period_, "flapping"})) {
            return finding_of(*event);
        }
        return withdrawn || lossy ? std::optional(Finding{Cause::kLoss, {peer_}}) : std::nullopt;
    }

    [[nodiscard]] std::optional<Finding> cut_off() const {
        if (account_ == nullptr || (hears(lost_) && hears(*account_))) {
            return std::nullopt;
        }
        Finding finding{Cause::kNetworkCut, {peer_}, {self()}};
        for (const Event& witness : witnesses_) {
            insert(finding.others, witness.node);
        }
        return finding;
    }

    [[nodiscard]] Finding symptom() const {
        const bool sent_joins = !lost_.echoed && lost_.heard && lost_.heard <= lost_.duration;
        if (lost_.what == "cannot_receive" || sent_joins) {
            return {Cause::kNotReceiving, {peer_}};
        }
        if (hears(lost_)) {
            return {Cause::kUnresponsive, {peer_}};
        }
        if (change_->members.size() == 1 && change_->left.size() > 1) {
            return {Cause::kIsolated, {self()}, {peer_}};
        }
        return {Cause::kSilent, {peer_}};
    }

    const Timeline* timeline_;
    const Event* change_;
    NodeId peer_;
    Period period_;                 // in which the cause lies
    Period absence_;                // from then until the peer is back
    Event lost_;                    // this node's kLost event; empty if it has been displaced
    std::vector<Event> witnesses_;  // those of other nodes
    const Event* account_;          // the peer's kLost event about this node
};

Finding explain_arrival(const Timeline& timeline, const Event& change, NodeId peer) {
    const NodeId self = timeline.self();
    const Event* own_start = timeline.last({Kind::kStarted, self, kNoNode, {0, change.time}});
    const Event* departure = timeline.departure(peer, change.id + 1);
    const bool met =
        departure != nullptr && (own_start == nullptr || own_start->id < departure->id);
    Period apart{0, change.time};
    if (met || own_start != nullptr) {
        apart.from = met ? period_of(timeline, *departure, peer).from : own_start->time;
    }
    Period lately = period_of(change);
    lately.from = std::max(apart.from, lately.from - kJoinsWithin);
    Finding finding{Cause::kReconnected, {peer}, {}, {}, met ? "" : "first"};
    if (const Event* start = timeline.last({Kind::kStarted, peer, kNoNode, lately})) {
        finding = {Cause::kStarted, {peer}, {}, {*start}};
    } else if (!met && own_start != nullptr && own_start->time >= lately.from) {
        finding = {Cause::kStarted, {self}, {}, {*own_start}};
    }
    // What kept them apart meanwhile.
    for (const Kind kind : {Kind::kKey, Kind::kStaleConfig, Kind::kDuplicateId}) {
        const Event* event = timeline.last({kind, self, peer, apart});
        event = event != nullptr ? event : timeline.last({kind, self, self, apart});
        if (event != nullptr) {
            finding.evidence.push_back(*event);
        }
    }
    return finding;
}

// A new ring of the same members.
Finding explain_renewal(const Timeline& timeline, const Event& change) {
    if (change.what == "requested") {
        return {Cause::kRequested};
    }
    const Period period = period_of(change);
    for (const NodeId member : change.members) {
        if (auto fault = local_fault(timeline, member, period)) {
            return *fault;
        }
    }
    if (const auto twin =
            finding_if(timeline.last({Kind::kDuplicateId, kNoNode, kNoNode, period}))) {
        return *twin;
    }
    if (const auto quarantine = own_quarantine(timeline, period)) {
        return *quarantine;
    }
    if (!change.failed.empty()) {
        return {Cause::kNotReceiving, change.failed};
    }
    return {Cause::kTokenLost};
}

bool is_change(const Event& event) {
    return event.kind == Kind::kMembership || event.kind == Kind::kStopped ||
           (event.kind == Kind::kQuorum && event.text.empty());
}

Change explain_quorum(const Event& event, std::span<const Event* const> before) {
    const bool gained = event.what == "yes";
    const bool first_ring = before.size() >= 2 && before[before.size() - 2]->kind == Kind::kStarted;
    const Finding why{.cause = Cause::kVotesChanged,
                      .variant = gained && first_ring ? "start" : ""};
    return {event, gained, {why}};
}

Change explain_membership(const Timeline& timeline, const Event& event, const Event* previous) {
    Change change{event, std::nullopt, {}};
    for (const Event* quorum : timeline.all({Kind::kQuorum, timeline.self()})) {
        change.quorate = quorum->text == event.text ? quorum->what == "yes" : change.quorate;
    }
    const bool first = previous != nullptr && previous->kind == Kind::kStarted;
    if (first) {
        change.findings.push_back(finding_of(*previous));
    }
    for (const NodeId peer : event.left) {
        merge(change.findings, explain_departure(timeline, event, peer));
    }
    for (const NodeId peer : event.joined) {
        merge(change.findings, explain_arrival(timeline, event, peer));
    }
    if (change.findings.empty()) {
        change.findings.push_back(explain_renewal(timeline, event));
    }
    return change;
}

}  // namespace

Finding explain_departure(const Timeline& timeline, const Event& change, NodeId peer) {
    return Departure(timeline, change, peer).explain();
}

std::vector<Change> explain_changes(const Records& records, std::size_t count) {
    // With starts, since the first membership of a run is explained by its start.
    std::vector<const Event*> own;
    std::size_t remaining = 0;
    for (const Event& event : records.events) {
        const bool change = is_change(event);
        if (event.node == records.self && (change || event.kind == Kind::kStarted)) {
            own.push_back(&event);
            remaining += change ? 1 : 0;
        }
    }
    const Timeline timeline(records);
    std::vector<Change> changes;
    for (std::size_t i = 0; i < own.size(); ++i) {
        const Event& event = *own[i];
        if (event.kind == Kind::kStarted || remaining-- > count) {
            continue;
        }
        if (event.kind == Kind::kMembership) {
            changes.push_back(explain_membership(timeline, event, i == 0 ? nullptr : own[i - 1]));
        } else if (event.kind == Kind::kStopped) {
            changes.push_back({event, false, {finding_of(event)}});
        } else {
            changes.push_back(explain_quorum(event, std::span(own).first(i)));
        }
    }
    return changes;
}

}  // namespace health
