// Q9: a node that has reloaded a file with more votes comes to expect them, whatever happens to its
// ring meanwhile. Its command waits only for clients' messages that are partly sent, so it has
// the time of three round trips of theirs in a settled ring. Once votes have been lowered,
// it judges again when all nodes have had that time, and expect the votes of one file.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/model/quorum_rules.h"
#include "sim/trace/checker.h"
#include "totem/core/text.h"

namespace sim {

class RaisedVotes : public Checker {
  public:
    RaisedVotes(Findings& findings, const Options& options)
        : Checker("raised-votes", findings),
          total_(first_config(options).total()),
          shrinks_(options.quorum.last_man_standing.count() != 0),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const QuorumInput& event) override {
        if (event.kind == QuorumInput::Kind::kOverride) {
            suspend();
        }
    }
    void on(const ConfigLoaded& event) override {
        if (event.config.total() < std::exchange(total_, event.config.total())) {
            suspend();
        }
        Node& node = nodes_[event.where.node];
        node = {node.view, total_, event.reload ? total_ : 0};
        listed_ = event.config.listed;
        left_out_ &= event.reload ? left_out_ : ~mask_of(event.where.node);
    }
    // A quorate node that joins may bring the votes of an older file.
    void on(const Configured& event) override {
        Node& node = nodes_[event.where.node];
        node = {node.view, node.loaded, event.joined != 0 ? 0 : node.due};
    }
    void on(const QuorumView& event) override {
        const QuorumView before = std::exchange(nodes_[event.where.node].view, event);
        if (shrinks_ && event.expected < before.expected) {
            suspend();
        }
    }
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
        ++node.round_trips;
        if ((lowered_ || left_out_ != 0) && all_agree()) {
            left_out_ = (lowered_ ? ~NodeMask{0} : left_out_) & ~listed_;
            lowered_ = false;
        }
        const bool judged = !lowered_ && (left_out_ & mask_of(event.at.where.node)) == 0;
        if (judged && node.round_trips >= kRoundTrips && node.view.expected < node.due) {
            violate(event.at.where, "Q9",
                    totem::text("still expects {} votes after it has reloaded a file with {}",
                                node.view.expected, node.due));
        }
    }

  private:
    static constexpr int kRoundTrips = 3;

    struct Node {
        QuorumView view;
        std::uint32_t loaded = 0;  // the votes of its file
        std::uint32_t due = 0;
        std::optional<std::uint64_t> message{};  // on its round trip
        int round_trips = 0;                     // since the reload, in this ring
    };

    void suspend() {
        lowered_ = true;
        for (Node& node : nodes_) {
            node = {node.view, node.loaded};
        }
    }
    [[nodiscard]] bool all_agree() const {
        bool agree = true;
        for (std::uint32_t index = 0; agree && index < nodes_.size(); ++index) {
            const Node& node = nodes_[index];
            agree = (listed_ & mask_of(index)) == 0 ||
                    (node.round_trips >= kRoundTrips && node.view.members == listed_ &&
                     node.loaded == total_ && node.view.expected == total_);
        }
        return agree;
    }

    bool lowered_ = false;
    NodeMask listed_ = 0;
    NodeMask left_out_ = 0;  // by the file that was agreed on; they may still run an override
    std::uint32_t total_;    // of the file that was loaded last
    bool shrinks_;           // by last_man_standing
    std::vector<Node> nodes_;
};

}  // namespace sim
