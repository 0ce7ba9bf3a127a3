// Q18: while a member of a ring is quorate, no other member of that ring lacks quorum for longer
// than the detection time.
//
// A link can go down when only some members have seen the last barrier. No protocol can prevent
// that, so for a member that still synchronises, the time in which the token is lost does not
// count.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "sim/model/options.h"
#include "sim/model/profile.h"
#include "sim/trace/checker.h"

namespace sim {

class SharedQuorum : public Checker {
  public:
    SharedQuorum(Findings& findings, const Options& options)
        : Checker("shared-quorum", findings), options_(&options), nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override {
        migrated_ = migrated_ || runs_totemd(*options_, event.where.node, event.where.life);
    }
    void on(const Failed& event) override {
        update({.where = event.where, .ring = {}, .node_ring = {}});
    }
    void on(const QuorumView& event) override { update(event); }
    void on(const TokenTaken& event) override {
        Node& node = nodes_[event.where.node];
        if (event.ring != node.view.node_ring) {
            return;
        }
        const Instant now = event.where.at;
        const Instant last = std::exchange(node.token_at, now);
        if (node.lacks_since && node.view.synchronising &&
            now - last > options_->ring.token_retransmit) {
            *node.lacks_since += now - std::max(last, *node.lacks_since);
        }
    }
    void on(const Woke& event) override { check(event.where.at); }

  private:
    struct Node {
        QuorumView view;
        std::optional<Instant> lacks_since;
        Instant token_at{};
    };

    void update(const QuorumView& view) {
        check(view.where.at);
        nodes_[view.where.node].view = view;
        for (Node& node : nodes_) {
            // During its synchronisation, a node still reports the quorum of its last ring.
            const auto quorate_beside = [&node](const Node& other) {
                return other.view.quorate && !other.view.synchronising &&
                       other.view.node_ring == node.view.node_ring;
            };
            if (node.view.quorate || std::ranges::none_of(nodes_, quorate_beside)) {
                node.lacks_since.reset();
            } else if (migrated_ && !node.lacks_since && applies("Q18")) {
                node.lacks_since = view.where.at;
            }
        }
    }

    void check(Instant now) {
        for (const Node& node : nodes_) {
            const Instant until = node.view.synchronising ? node.token_at : now;
            if (node.lacks_since && until - *node.lacks_since > options_->networks.detection) {
                violate(Where{now, node.view.where.node, node.view.where.life}, "Q18",
                        "has had no quorum for " + text(until - *node.lacks_since) +
                            " in the quorate ring of " + members_text(node.view.members));
            }
        }
    }

    const Options* options_;
    bool migrated_ = false;  // the first totemd has started
    std::vector<Node> nodes_;
};

}  // namespace sim
