// Q9: a node that has reloaded a file with more votes comes to expect them, whatever happens to its
// ring meanwhile. Its command waits only for clients' messages that are partly sent, so it has
// the time of three round trips of theirs in a settled ring. It runs until the votes are lowered.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/model/quorum_rules.h"
#include "sim/trace/checker.h"

namespace sim {

class RaisedVotes : public Checker {
  public:
    RaisedVotes(Findings& findings, const Options& options)
        : Checker("raised-votes", findings),
          total_(first_config(options).total()),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const QuorumInput& event) override {
        if (event.kind == QuorumInput::Kind::kOverride) {
            retire();
        }
    }
    void on(const ConfigLoaded& event) override {
        if (event.config.total() < std::exchange(total_, event.config.total())) {
            retire();
        }
        Node& node = nodes_[event.where.node];
        node = {node.view, event.reload ? total_ : 0};
    }
    // A quorate node that joins may bring the votes of an older file.
    void on(const Configured& event) override {
        Node& node = nodes_[event.where.node];
        node = {node.view, event.joined != 0 ? 0 : node.due};
    }
    void on(const QuorumView& event) override { nodes_[event.where.node].view = event; }
    void on(const GroupSaid& event) override {
        Node& node = nodes_[event.at.where.node];
        if (!node.message && !node.view.synchronising) {
            node.message = event.content;
        }
    }
    void on(const GroupHeard& event) override {
        Node& node = nodes_[event.at.where.node];
        if (!event.own || node.message != event.content) {
            return;
        }
        node.message.reset();
        if (++node.round_trips >= 3 && node.view.expected < node.due) {
            violate(event.at.where, "Q9",
                    "still expects " + std::to_string(node.view.expected) +
                        " votes after it has reloaded a file with " + std::to_string(node.due));
        }
    }

  private:
    struct Node {
        QuorumView view;
        std::uint32_t due = 0;
        std::optional<std::uint64_t> message{};  // on its round trip
        int round_trips = 0;                     // since the reload, in this ring
    };

    std::uint32_t total_;  // of the file that was loaded last
    std::vector<Node> nodes_;
};

}  // namespace sim
