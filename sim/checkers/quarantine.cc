#include "sim/checkers/quarantine.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "sim/model/quarantine_faults.h"

namespace sim {

namespace {

std::string node_text(std::uint32_t node) { return "node " + std::to_string(node + 1); }

}  // namespace

Quarantine::Quarantine(Findings& findings, const Options& options)
    : Checker("quarantine", findings),
      options_(options),
      bounds_(options),
      truth_{.graph = graph_with(options.nodes, {}), .delay = std::vector<Duration>(options.nodes)},
      nodes_(options.nodes, Node{std::vector<Pair>(options.nodes)}) {}

// The faults of one node's line name that node as their only sender.
void Quarantine::on(const FaultChanged& event) {
    advance(event.where.at);
    const NodeMask senders = event.fault->nodes();
    const auto* const slow = event.fault->as<fault::Latency>();
    if (slow != nullptr && count_of(senders) == 1) {
        truth_.delay[count_of(senders - 1)] = event.begins ? slow->delay : Duration{};
    } else if (event.fault->is<fault::Loss>()) {
        truth_.lossy = event.begins ? senders : 0;
        lossy_from_ = event.where.at;
    }
    changed_at_ = event.where.at;
}

void Quarantine::on(const ReachChanged& event) {
    advance(event.where.at);
    truth_.graph = event.graph;
    truth_.paused = event.paused;
    changed_at_ = event.where.at;
}

void Quarantine::on(const Started& event) {
    advance(event.where.at);
    truth_.alive |= mask_of(event.where.node);
    started_ |= mask_of(event.where.node);
    nodes_[event.where.node] = {std::vector<Pair>(options_.nodes), 0, event.where.at};
    changed_at_ = event.where.at;
}

void Quarantine::on(const Failed& event) {
    advance(event.where.at);
    truth_.alive &= ~mask_of(event.where.node);
    changed_at_ = event.where.at;
}

bool Quarantine::advance(Instant now) {
    if (now >= Instant{options_.heal_at}) {  // the world checks its own phases
        return false;
    }
    if (changed_at_ && now > *changed_at_) {
        follow_change(*std::exchange(changed_at_, std::nullopt));
    }
    bounds_.advance(now);
    return !changed_at_;
}

void Quarantine::follow_change(Instant at) {
    calm_from_ = at;
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        nodes_[index].runs_from = bounds_.component(index) == 0 ? at : nodes_[index].runs_from;
    }
    bounds_.change(truth_, std::exchange(started_, 0));
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        for (std::uint32_t peer = 0; peer < nodes_.size(); ++peer) {
            Pair& pair = nodes_[index].peers[peer];
            const bool steady = bounds_.majority(bounds_.component(index) & ~mask_of(peer));
            pair.alone_at = steady ? std::nullopt : std::optional(pair.alone_at.value_or(at));
            const NodeMask witnesses = bounds_.witnesses(peer);
            const bool same = std::exchange(pair.witnesses, witnesses) == witnesses;
            pair.witness_at = same ? pair.witness_at : at;
        }
    }
}

void Quarantine::on(const ContactChanged& event) {
    if (event.kind != totem::TraceKind::kWithdrawn) {
        return;
    }
    const std::uint32_t peer = totem::raw(event.peer) - 1;
    Pair& pair = nodes_[event.where.node].peers.at(peer);
    pair.quarantined_at = event.value != 0 ? std::optional(event.where.at) : std::nullopt;
    pair.released_at = event.value != 0 ? pair.released_at : event.where.at;
    pair.counted = nullptr;
    // A node that reads of its own quarantine only logs that.
    if (advance(event.where.at) && event.value != 0 && peer != event.where.node && applies("L21")) {
        check_allowed(event.where, peer);
    }
}

void Quarantine::on(const StateChanged& event) {
    if (event.to != totem::State::kOperational) {
        nodes_[event.where.node].members = 0;
        on(Woke{event.where});
    }
}

void Quarantine::on(const Configured& event) {
    if (event.regular) {
        nodes_[event.where.node].members = event.members;
    }
}

void Quarantine::on(const Woke& event) {
    const Where& where = event.where;
    if (!advance(where.at) || where.at - nodes_[where.node].runs_from < 2 * bounds_.unit()) {
        return;
    }
    for (std::uint32_t peer = 0; peer < nodes_.size(); ++peer) {
        if (peer != where.node && nodes_[where.node].peers[peer].quarantined_at) {
            check_allowed(where, peer);
        }
        if ((bounds_.witnesses(peer) & mask_of(where.node)) != 0) {
            check_due(where, peer);
            check_kept_out(where, peer);
        }
    }
    check_whole(where);
}

// Another node's report takes a heartbeat, and counts for four and a half units.
void Quarantine::check_allowed(const Where& where, std::uint32_t peer) {
    const Duration late = bounds_.trip() + 7 * bounds_.unit();
    const auto allowed = bounds_.allowed_until(peer);
    const auto alone = nodes_[where.node].peers[peer].alone_at;
    if (!allowed || where.at > *allowed + late) {
        violate(where, "L21",
                "quarantines " + node_text(peer) +
                    (allowed ? ", whose last reason ended " + text(where.at - *allowed) + " ago"
                             : ", whose outages have never filled the bucket"));
    } else if (alone && where.at > *alone + bounds_.timeout() + late &&
               (truth_.lossy & mask_of(where.node)) == 0) {
        violate(where, "L21",
                "quarantines " + node_text(peer) + ", although the rest has had no quorum for " +
                    text(where.at - *alone));
    }
}

std::optional<Instant> Quarantine::since_all(std::uint32_t peer) const {
    Instant since{};
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        const auto& at = nodes_[index].peers[peer].quarantined_at;
        if ((bounds_.witnesses(peer) & mask_of(index)) != 0) {
            since = std::max(since, at.value_or(Instant::max()));
        }
    }
    return since == Instant::max() ? std::nullopt : std::optional(since);
}

std::optional<Instant> Quarantine::since_any(std::uint32_t peer) const {
    std::optional<Instant> since;
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        if ((bounds_.witnesses(peer) & mask_of(index)) != 0) {
            since = totem::earlier(since, nodes_[index].peers[peer].quarantined_at);
        }
    }
    return since;
}

void Quarantine::count(Pair& pair, const char* property) {
    if (pair.counted == nullptr || std::string_view(pair.counted) < property) {
        pair.counted = property;
        applies(property);
    }
}

void Quarantine::check_due(const Where& where, std::uint32_t peer) {
    Pair& pair = nodes_[where.node].peers[peer];
    const Duration late = bounds_.trip() + 2 * bounds_.unit();
    if (const auto due = bounds_.due_since(peer); due && where.at > *due + late) {
        count(pair, "L22");
        if (!pair.quarantined_at) {
            violate(where, "L22",
                    "does not quarantine " + node_text(peer) +
                        ", whose outages filled the bucket " + text(where.at - *due) + " ago");
        }
    }
    // Quarantines begin and end in different rounds, and a node may be only following another.
    const auto other = since_any(peer);
    if (other && !pair.quarantined_at && truth_.delay[peer] != Duration{} &&
        where.at > std::max({*other, pair.witness_at, pair.released_at}) + 10 * bounds_.unit()) {
        violate(where, "L22", "does not follow the others in quarantining " + node_text(peer));
    }
}

// A ring and its synchronisation take some twenty rotations.
Duration Quarantine::ring_bound() const { return formation_bound(options_) + 20 * bounds_.trip(); }

void Quarantine::check_kept_out(const Where& where, std::uint32_t peer) {
    Node& node = nodes_[where.node];
    Pair& pair = node.peers[peer];
    const bool fast = options_.networks.detection.count() != 0;
    const bool lossy = fast && (truth_.lossy & mask_of(peer)) != 0;
    const auto since =
        lossy ? std::optional(lossy_from_ + heavy_loss_bound(options_)) : since_all(peer);
    const Duration takes = fast ? exclusion_bound(options_) + 8 * bounds_.trip() : 2 * ring_bound();
    if (!since || where.at <= std::max(*since + takes, pair.witness_at + ring_bound())) {
        pair.unsettled_at.reset();
        return;
    }
    const char* const property = lossy ? "L24" : "L23";
    count(pair, property);
    if (node.members != (truth_.alive & ~mask_of(peer))) {
        pair.unsettled_at = pair.unsettled_at.value_or(where.at);
    }
    // A node admits the peer at once, but reports the end of a quarantine in its next round.
    if (pair.unsettled_at && where.at > *pair.unsettled_at + 2 * bounds_.unit()) {
        violate(where, property,
                "had no settled ring without " + node_text(peer) + " when that had been out for " +
                    text(*pair.unsettled_at - *since));
    }
}

// Heavy loss is forgotten within a timeout.
void Quarantine::check_whole(const Where& where) {
    const NodeMask everybody = all_nodes(options_.nodes);
    Instant since = calm_from_ + bounds_.timeout();
    for (std::uint32_t peer = 0; peer < nodes_.size(); ++peer) {
        if ((truth_.graph[peer] | mask_of(peer)) != everybody) {
            return;
        }
        since = std::max(since, bounds_.allowed_until(peer).value_or(since));
    }
    if (bounds_.component(where.node) == everybody && where.at > since + ring_bound() &&
        nodes_[where.node].members != everybody) {
        violate(where, "L21",
                "is not in a ring of all nodes, although contact has been steady for " +
                    text(where.at - calm_from_));
    }
}

}  // namespace sim
