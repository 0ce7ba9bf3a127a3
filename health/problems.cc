#include "health/problems.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "health/changes.h"
#include "health/margins.h"
#include "health/recorder.h"
#include "health/timeline.h"

namespace health {

namespace {

// A node that cannot join breaks the ring again and again, at least this often.
constexpr Millis kJoinAttemptsEvery = Millis{60} * 1000;

class Problems {
  public:
    Problems(const Records& records, const Situation& situation)
        : past_(records),
          present_(situation.present),
          situation_(&situation),
          now_(present_.events().empty() ? 0 : present_.events().front().time) {}

    [[nodiscard]] std::vector<Finding> find() {
        add_own_faults();
        for (const NodeId node : situation_->missing) {
            add_missing(node);
        }
        add_conditions();
        add_relays();
        add_paths();
        add_recent();
        return std::move(findings_);
    }

  private:
    [[nodiscard]] NodeId self() const { return present_.self(); }
    [[nodiscard]] bool is_member(NodeId node) const { return contains(situation_->members, node); }

    // Each of these can keep this node apart from all others.
    void add_own_faults() {
        const auto interfaces = present_.all({Kind::kInterface});
        const bool offline = std::ranges::all_of(
            interfaces, [](const Event* interface) { return interface->what == "down"; });
        for (const Event& event : present_.events()) {
            const bool about_self = event.peer == self() || event.peer == kNoNode;
            const bool fault = event.what != "none" && event.what != "up";
            if (!about_self || !fault || event.kind == Kind::kPaused ||
                event.kind == Kind::kMargin ||
                (event.kind == Kind::kStaleConfig && is_member(event.via))) {
                continue;
            }
            merge(findings_, finding_of(event));
            const bool survivable =
                event.kind == Kind::kDisk || event.kind == Kind::kFirewall ||
                event.kind == Kind::kOffload || event.kind == Kind::kInvariant ||
                (event.kind == Kind::kInterface && !offline) || situation_->members.size() > 1;
            own_fault_ = own_fault_ || !survivable;
        }
    }

    void add_missing(NodeId node) {
        for (const Kind kind : {Kind::kKey, Kind::kStaleConfig}) {
            const Event* event = present_.first({kind, self(), node});
            if (event != nullptr && event->what != "apart") {
                merge(findings_, finding_of(*event));
                return;
            }
        }
        const Event* peer = present_.first({Kind::kPeer, self(), node});
        const bool alive = peer != nullptr && hears(*peer);
        if (own_fault_) {
            return;
        }
        if (const Event* apart = present_.first({Kind::kStaleConfig, self(), node, {}, "apart"})) {
            const Cause cause = apart->text == "keeper" ? Cause::kKeeperWaits : Cause::kRivalConfig;
            merge(findings_, {cause, {node}, {self()}, {*apart}, "apart"});
            return;
        }
        if (peer != nullptr && peer->what == "held") {
            merge(findings_, {Cause::kFlapping, {node}, {}, {*peer}, "held"});
            return;
        }
        Finding finding = alive ? heard(*peer) : not_heard(node);
        if (peer != nullptr && finding.cause != Cause::kCleanStop) {
            finding.evidence.push_back(*peer);
        }
        merge(findings_, finding);
    }

    [[nodiscard]] Finding heard(const Event& peer) const {
        if (one_way(peer)) {
            return {Cause::kOneWay, {self()}, {peer.peer}};
        }
        if (peer.what != "none" || peer.in == "lossy") {
            return {peer.what == "flapping" ? Cause::kFlapping : Cause::kLoss, {peer.peer}};
        }
        // The last heartbeat of a node that has just left is still recent.
        const Event* departure = past_.departure(peer.peer, kNumberMax);
        const bool gone = departure != nullptr && peer.time - *peer.heard <= departure->time;
        Finding last = not_heard(peer.peer);
        return gone && last.cause == Cause::kCleanStop ? last
                                                       : Finding{Cause::kUnresponsive, {peer.peer}};
    }

    [[nodiscard]] Finding not_heard(NodeId node) const {
        const Event* ring = past_.last({Kind::kMembership, self()});
        if (ring != nullptr && contains(ring->failed, node) &&
            now_ - ring->time < kJoinAttemptsEvery) {
            return {Cause::kNotReceiving, {node}};
        }
        const Event* departure = past_.departure(node, kNumberMax);
        const Event* start = past_.last({Kind::kStarted, self()});
        if (departure == nullptr || (start != nullptr && start->id > departure->id)) {
            return {Cause::kSilent, {node}};
        }
        Finding finding = explain_departure(past_, *departure, node);
        const bool lasts = finding.cause == Cause::kCleanStop ||
                           finding.cause == Cause::kStaleConfig ||
                           finding.cause == Cause::kNotReceiving ||
                           (finding.cause == Cause::kIsolated && situation_->members.size() == 1);
        std::erase_if(finding.evidence,
                      [](const Event& event) { return event.kind == Kind::kLost; });
        return lasts ? finding : Finding{Cause::kSilent, {node}};
    }

    // Machines other than the missing nodes: a twin of a listed node, one that was removed, or a
    // member with a rival file.
    void add_conditions() {
        for (const Event& event : present_.events()) {
            if (event.kind == Kind::kDuplicateId ||
                (event.kind == Kind::kStaleConfig && !event.what.empty() &&
                 event.what != "apart")) {
                merge(findings_, finding_of(event));
            }
        }
    }

    // By observer and peer.
    using Relays = std::map<std::pair<NodeId, NodeId>, Event>;

    static void forget(NodeId observer, Relays& relays) {
        std::erase_if(relays, [observer](const auto& old) { return old.first.first == observer; });
    }

    // Either end of a pair may report the relay, but only one end can see that it is one-way.
    void add_relays() {
        Relays relays;
        for (const Event& event : past_.events()) {
            if (event.kind == Kind::kRelay && event.node != self()) {
                relays[{event.node, event.peer}] = event;
            } else if (event.kind == Kind::kStarted) {
                forget(event.node, relays);
            }
        }
        for (const Event* peer : present_.all({Kind::kPeer})) {
            relays[{self(), peer->peer}] = relay_of(*peer);
        }
        std::erase_if(relays, [this](const auto& entry) {
            const Event& relay = entry.second;
            return relay.via == kNoNode || !is_member(relay.node) || !is_member(relay.peer);
        });
        for (const auto& [pair, relay] : relays) {
            const auto reverse = relays.find({relay.peer, relay.node});
            const std::string back = reverse == relays.end() ? "" : reverse->second.what;
            if (relay.what == "one_way") {
                merge(findings_, {Cause::kOneWay, {relay.node}, {relay.peer}, {relay}});
            } else if (back != "one_way" && (back.empty() || relay.node < relay.peer)) {
                const Cause cause = relay.what == "cut" ? Cause::kNetworkCut : Cause::kLoss;
                merge(findings_, {cause, {relay.node}, {relay.peer}, {relay}});
            }
        }
    }

    void add_paths() {
        for (const Event* path : present_.all({Kind::kPath})) {
            const Event* peer = present_.first({Kind::kPeer, self(), path->peer});
            const bool reachable = is_member(path->peer) || (peer != nullptr && hears(*peer));
            // Without an echo, the peer's reports about the path are out of date.
            if (!reachable || (peer != nullptr && one_way(*peer))) {
                continue;
            }
            add_path(*path);
        }
    }

    void add_path(const Event& path) {
        const bool other_works =
            present_.first({Kind::kPath, self(), path.peer, {}, "up"}) != nullptr;
        // A lost address has a finding of its own, and is no matter of cables.
        if (std::ranges::any_of(present_.all({Kind::kInterface}), [&path](const Event* interface) {
                return interface->network == path.network && !interface->text.empty();
            })) {
            return;
        }
        for (Finding finding : path_findings(path)) {
            // A spare network may be far away, as long as it could carry the ring.
            if (finding.cause == Cause::kLatency &&
                path.latency_us.value_or(0) / 1000 < kSlowRoundTripMin.count()) {
                continue;
            }
            if (finding.cause == Cause::kNetworkCut && other_works) {
                finding.variant = "network";
                finding.detail = std::to_string(path.network.value_or(0));
            }
            if (finding.cause == Cause::kMtu && mtu_has_recovered(path)) {
                finding.cause = Cause::kLoss;
                finding.variant = "large";
            }
            merge(findings_, finding);
        }
    }

    // An MTU does not come and go. A switch that drops bursts makes it seem so.
    [[nodiscard]] bool mtu_has_recovered(const Event& path) const {
        constexpr Millis kLately = 120'000;
        bool small = false;
        for (const Event* earlier : past_.all({Kind::kPath, self(), path.peer, {now_ - kLately}})) {
            const bool limited = earlier->mtu_in || earlier->mtu_out;
            if (earlier->network == path.network && std::exchange(small, limited) && !limited) {
                return true;
            }
        }
        return false;
    }

    // This node's waiting writes are in its present state. Another node reports the end only of a
    // write of its ring id, and not if it was restarted meanwhile.
    [[nodiscard]] bool still_waits(const Event& write) const {
        const Event* start = past_.last({Kind::kStarted, write.node});
        return write.text == "waiting" && write.what == "ring_id" && write.node != self() &&
               (start == nullptr || start->id < write.id);
    }

    // The last pause and the last slow write of each node.
    void add_recent() {
        for (const Kind kind : {Kind::kPaused, Kind::kDisk}) {
            std::map<NodeId, const Event*> latest;
            for (const Event* event : past_.all({kind, kNoNode, kNoNode, {now_ - kRecent}})) {
                latest[event->node] = event;
            }
            if (kind == Kind::kDisk && present_.first({kind}) != nullptr) {
                latest.erase(self());
            }
            for (const auto& [node, event] : latest) {
                Finding finding = finding_of(*event);
                finding.past = !still_waits(*event);
                merge(findings_, finding);
            }
        }
    }

    Timeline past_;
    Timeline present_;
    const Situation* situation_;
    Millis now_;
    bool own_fault_ = false;  // it explains why all other nodes are missing
    std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> explain_problems(const Records& records, const Situation& situation) {
    return Problems(records, situation).find();
}

std::vector<Finding> explain_downtime(const Records& records, std::string_view boot_id) {
    const std::string end = how_it_ended(records, boot_id);
    if (end == "stop") {
        return {finding_of(*Timeline(records).last({Kind::kStopped, records.self}))};
    }
    if (end == "unknown") {
        return {};
    }
    return {{end == "crash" ? Cause::kCrash : Cause::kPowerOff, {records.self}}};
}

}  // namespace health
