// Q4 and L2: a quorate node says that it no longer is, one failure detection and a recovery after
// so many members have left its ring that the rest would not have quorum (properties.md sections 5
// and 6; ground truth).
//
// The time begins anew when a link is cut or any node starts or dies, since that costs whoever
// forms a ring another detection, when there is more to recover than one ring can carry, and when
// the node itself did not run. No time is set while somebody hears a node that does not hear it, or
// not all that a neighbour hears, nor while most frames of a pair are lost or late: recoveries then
// fail one after the other. Who says nothing until the end is found by Q1.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/configured_votes.h"
#include "sim/trace/checker.h"
#include "sim/trace/promise_record.h"

namespace sim {

class StaleQuorum : public Checker {
  public:
    StaleQuorum(Findings& findings, const Options& options)
        : Checker("stale-quorum", findings),
          options_(options),
          votes_(options),
          // A recovery that takes longer than the last token timeout fails. Clocks may be a tenth
          // slow.
          bound_((2 * options.ring.token + options.ring.consensus) * 5 / 4),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override { come_or_go(event.where); }
    void on(const ConfigLoaded& event) override {
        votes_.on(event);
        look(event.where.at);
    }
    void on(const QuorumInput& event) override { votes_.on(event); }
    void on(const Failed& event) override { come_or_go(event.where); }
    void on(const Paused& event) override { begin_anew(nodes_[event.where.node], event.where.at); }
    void on(const StateChanged& event) override {
        if (event.reason == totem::GatherReason::kRecoveryFull) {
            begin_all_anew(event.where.at);
        }
    }
    void on(const FaultChanged& event) override {
        if (event.begins && event.fault->is<fault::Cut>()) {
            begin_all_anew(event.where.at);
        }
    }
    void on(const GraphChanged& event) override {
        stable_ = event.stable;
        begin_all_anew(event.where.at);
    }
    void on(const Configured& event) override {
        if (event.regular) {
            nodes_[event.where.node].ring = event.ring;
            look(event.where.at);
        }
    }
    void on(const QuorumView& event) override {
        Node& node = nodes_[event.where.node];
        if (node.left_since &&
            applies("Q4", stable_ ? nullptr : "a network that carries no ring") &&
            event.where.at - *node.left_since > bound_) {
            miss(event.where, "Q4",
                 "was quorate in ring " + text(node.view.node_ring) + " of " +
                     members_text(node.view.members) + " long after too many had left it");
        }
        node.view = event;
        look(event.where.at);
    }

  private:
    struct Node {
        RingId ring;  // installed last
        QuorumView view;
        std::optional<Instant> left_since;  // quorate, but those still in its ring would not be
    };
    static void begin_anew(Node& node, Instant at) {
        if (node.left_since) {
            node.left_since = at;
        }
    }
    void begin_all_anew(Instant at) {
        for (Node& node : nodes_) {
            begin_anew(node, at);
        }
    }
    void come_or_go(const Where& where) {
        nodes_[where.node] = {};
        begin_all_anew(where.at);
        look(where.at);
    }
    // Even with the device's vote, and with a tie going their way.
    [[nodiscard]] bool too_few(const QuorumView& view, NodeMask nodes) const {
        const ClusterConfig& config = votes_.of(view.where.node);
        const std::uint32_t votes = votes_.at_most(view.where.node, nodes) + config.device_votes;
        const std::uint32_t needed = view.expected / 2 + (breaks_ties(options_, config) ? 0 : 1);
        return !either_of_two(options_, config) && votes < needed;
    }
    void look(Instant at) {
        for (Node& node : nodes_) {
            NodeMask here = 0;
            for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
                here |= nodes_[other].ring == node.view.node_ring ? mask_of(other) : 0;
            }
            const bool left = node.view.quorate && too_few(node.view, here & node.view.members);
            node.left_since = left ? std::optional(node.left_since.value_or(at)) : std::nullopt;
        }
    }

    Options options_;
    ConfiguredVotes votes_;
    Duration bound_;
    bool stable_ = true;  // as GraphChanged has it
    std::vector<Node> nodes_;
};

}  // namespace sim
