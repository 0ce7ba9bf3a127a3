#include "sim/checkers/components.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "sim/model/quorum_rules.h"

namespace sim {

Components::Components(Findings& findings, const Options& options)
    : Conditional("components", findings),
      options_(options),
      file_(first_config(options)),
      nodes_(options.nodes),
      graph_(graph_with(options.nodes, {})),
      graph_before_(graph_),
      components_(options.nodes),
      formation_bound_(formation_bound(options)) {}

void Components::on(const ReachChanged& event) {
    advance(event.where.at);
    graph_ = event.graph;
    paused_ = event.paused;
    changed_at_ = event.where.at;
}

void Components::on(const Started& event) {
    advance(event.where.at);
    alive_ |= mask_of(event.where.node);
    unmet_ |= mask_of(event.where.node);
    nodes_[event.where.node] = {};
    changed_at_ = event.where.at;
    // However quick, a restart is no stall: the node has forgotten its ring and its grants.
    // It still counts as running if it has crashed in this very instant.
    const bool at_once = since_ == Since::kNothing && running(event.where.node);
    settled_until_ = at_once ? event.where.at : settled_until_;
    since_ = at_once || since_ == Since::kSplit ? Since::kAnything : since_;
}

void Components::on(const Failed& event) {
    advance(event.where.at);
    alive_ &= ~mask_of(event.where.node);
    changed_at_ = event.where.at;
}

void Components::on(const StateChanged& event) {
    advance(event.where.at);
    nodes_[event.where.node].operational = event.to == totem::State::kOperational;
    // While the token still passes a one-way cut, Totem's own rule (R12) can come first. That lifts
    // the bound of L10, and nothing else.
    deaf_ = deaf_ || (event.to == totem::State::kGather &&
                      event.reason == totem::GatherReason::kFailedToReceive);
    if (since_ == Since::kNothing && !changed_at_) {
        violate(event.where, "L7",
                "left its ring, although two-way links still connect exactly " +
                    members_text(components_[event.where.node]));
    }
    if (event.from == totem::State::kOperational &&
        event.reason == totem::GatherReason::kExcluded && since_ == Since::kSplit && !changed_at_) {
        check_quick_exclusion(event.where);
    }
}

void Components::on(const ContactChanged& event) {
    Node& node = nodes_[event.where.node];
    const NodeMask peer = mask_of_ids({&event.peer, 1});
    if (event.kind == totem::TraceKind::kFlapping) {
        node.flapping = event.value != 0 ? node.flapping | peer : node.flapping & ~peer;
    }
    // Faults that follow each other faster than rings form can end in a quarantine (L23).
    if (event.kind == totem::TraceKind::kWithdrawn && event.value != 0 &&
        since_ == Since::kAnything && disturbed_at_ > settled_until_) {
        suspend();
    }
}

bool Components::majority(NodeMask nodes) const {
    const bool one_suffices = either_of_two(options_, file_) && file_.total() <= 2;
    return file_.votes_of(nodes) > (one_suffices ? 0 : file_.total() / 2);
}

bool Components::may_have_quorum(NodeMask nodes) const {
    const std::uint32_t tie = breaks_ties(options_, file_) ? 1 : 0;
    return majority(nodes) || file_.votes_of(nodes) + file_.device_votes + tie > file_.total() / 2;
}

void Components::on_resume(Instant now) {
    since_ = Since::kAnything;
    disturbed_at_ = now;
    unmet_ = 0;
}

bool Components::needed_relay(std::uint32_t node) const {
    for (std::uint32_t member = 0; member < nodes_.size(); ++member) {
        if ((nodes_[node].members & mask_of(member)) != 0 &&
            !connects(recent_.back().second, mask_of(node) | mask_of(member))) {
            return true;
        }
    }
    return false;
}

// Contact through a relay is older, and can lapse while the relay itself still counts for quorum.
void Components::check_quick_exclusion(const Where& where) {
    const Node& node = nodes_[where.node];
    const NodeMask rest = components_[where.node];
    if (applies("L25", needed_relay(where.node) ? "a member behind a relay" : nullptr) &&
        !may_have_quorum(rest)) {
        violate(where, "L25", "excludes quickly, although " + members_text(rest) + " lack quorum");
    } else if ((node.members & ~rest & ~node.flapping) == 0) {
        violate(where, "L25", "excludes quickly, although all silent members flap");
    }
}

void Components::on(const Configured& event) {
    advance(event.where.at);
    if (!event.regular) {
        return;
    }
    Node& node = nodes_[event.where.node];
    const NodeMask excluded = node.members & ~event.members;
    if (excluded != 0 && too_early(event.where.at)) {
        violate(event.where, "L11",
                "excluded " + members_text(excluded) + " for a stall of less than 0.8 of " +
                    text(Duration{options_.networks.detection}));
    }
    if (event.members == file_.listed) {
        unmet_ &= ~mask_of(event.where.node);
    }
    node.ring = event.ring;
    node.members = event.members;
}

void Components::on(const QuorumView& event) {
    advance(event.where.at);
    const bool was_quorate = std::exchange(nodes_[event.where.node].quorate, event.quorate);
    if (was_quorate && !event.quorate && too_early(event.where.at) &&
        majority(nodes_[event.where.node].members)) {
        violate(event.where, "L11",
                "gave up quorum for a stall of less than 0.8 of " +
                    text(Duration{options_.networks.detection}));
    }
}

bool Components::too_early(Instant now) const {
    const bool brief = now - stalled_at_ < Duration{options_.networks.detection} * 4 / 5;
    return !changed_at_ && (since_ == Since::kStall || (since_ == Since::kSplit && brief));
}

void Components::follow_change(Instant at) {
    // A node that starts behind a one-way cut takes the nodes that it only hears for a corosync,
    // unless it meets them through others. All nodes first boot within half a second.
    const bool booting = at < Instant{std::chrono::milliseconds{500}};
    const NodeMask running = booting ? file_.listed : alive_ & ~paused_;
    if ((unmet_ & alive_) != 0 && has_one_way_link(graph_) && !connects(graph_, running)) {
        suspend();
    }
    settled_until_ = since_ == Since::kNothing ? at : settled_until_;
    components_ = components_of(graph_, alive_ & ~paused_);
    // A node that is heard one way at first has agreed in that round, so one neighbour fails it a
    // round later than the others. They fail that neighbour, and merge with it afterwards.
    const bool uneven = options_.networks.detection.count() == 0 && has_one_way_link(graph_);
    formation_bound_ = formation_bound(options_) + options_.ring.consensus * (uneven ? 2 : 0);
    // A heartbeat from before a change can be echoed after it. If a link reverses direction before
    // that heartbeat has timed out, that cannot be told from a moment in which it worked both ways.
    const Duration timeout = options_.networks.detection.count() != 0
                                 ? Duration{options_.networks.detection}
                                 : Duration{options_.ring.token};
    Graph lasting = std::exchange(graph_before_, graph_);
    std::erase_if(recent_, [&](const auto& old) { return at - old.first >= timeout; });
    recent_.emplace_back(at, lasting);
    Graph both = graph_;
    for (const auto& [ended, graph] : recent_) {
        std::ranges::transform(both, graph, both.begin(), std::bit_or{});
    }
    std::ranges::transform(lasting, graph_, lasting.begin(), std::bit_and{});
    const auto within_settled = [](NodeMask now, NodeMask before) { return (now & ~before) == 0; };
    const bool split =
        std::ranges::equal(components_of(both, alive_ & ~paused_), settled_, within_settled);
    const bool as_settled = split && components_ == settled_;
    // A longer route takes a heartbeat for each hop to be found, and the token may time out first.
    const bool near = one_relay_suffices(graph_, components_);
    if (since_ == Since::kNothing && as_settled && near) {
        return;
    }
    // A part that only a new link holds together may split first, and then has to merge.
    const bool fast = options_.networks.detection.count() != 0 && near &&
                      components_of(lasting, alive_ & ~paused_) == components_;
    if (since_ == Since::kNothing && split && fast) {
        since_ = Since::kSplit;
        // A link that was cut just before has been silent since then, as no relay had taken over.
        stalled_at_ = std::ranges::find_if(recent_, [&](const auto& old) {
                          return at - old.first <= timeout / 2;
                      })->first;
    } else {
        const bool stall = since_ == Since::kSplit && as_settled && too_early(at);
        since_ = stall ? Since::kStall : Since::kAnything;
    }
    disturbed_at_ = at;
    deaf_ = false;
}

void Components::advance(Instant now) {
    if (now.time_since_epoch() >= options_.heal_at) {
        since_ = Since::kAnything;  // the world checks its own phases
        return;
    }
    if (changed_at_ && now > *changed_at_) {
        follow_change(*std::exchange(changed_at_, std::nullopt));
    }
    const Duration bound =
        since_ == Since::kSplit && !deaf_ ? exclusion_bound(options_) : formation_bound_;
    if (!suspended() && since_ != Since::kNothing && !changed_at_ && now > disturbed_at_ + bound) {
        check_settled(now);
    }
}

void Components::check_settled(Instant now) {
    // A part without quorum keeps its members until Totem's timers run out.
    const bool fast = since_ == Since::kSplit && !deaf_;
    const char* const property = fast ? "L10" : "L7";
    bool pending = false;
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        const Node& node = nodes_[index];
        const NodeMask component = components_[index];
        if (!running(index)) {
            continue;
        }
        const bool waits = fast && component != settled_[index] && !majority(component);
        const bool flaps = fast && (node.flapping & settled_[index] & ~component) != 0;
        const char* const excuse = flaps ? "a node that flaps" : nullptr;
        if (!applies(property, waits ? "a part without quorum" : excuse)) {
            pending = true;
            continue;
        }
        const std::uint32_t lowest = count_of(~component & (component - 1));
        if (!node.operational || node.members != component || !(node.ring == nodes_[lowest].ring)) {
            violate(Where{now, index, 0}, property,
                    "not in one operational ring of " + members_text(component) + ", " +
                        text(now - disturbed_at_) + " after these were left connected");
        }
    }
    settled_ = components_;
    since_ = pending ? Since::kAnything : Since::kNothing;
}

}  // namespace sim
