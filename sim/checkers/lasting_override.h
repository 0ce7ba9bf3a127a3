// Q9: lowered expected votes outlast a reload that changes neither votes nor the node list.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include "sim/trace/checker.h"

namespace sim {

class LastingOverride : public Checker {
  public:
    LastingOverride(Findings& findings, std::uint32_t nodes)
        : Checker("lasting-override", findings), nodes_(nodes) {}

    using Checker::on;
    void on(const Failed& event) override { nodes_[event.where.node] = {}; }
    void on(const ConfigLoaded& event) override {
        Node& node = nodes_[event.where.node];
        edited_ = edited_ || event.config.expected_in_cmap != 0 ||
                  (last_ && !last_->same_votes(event.config));
        const bool lowered = node.view.quorate && !node.view.synchronising &&
                             node.view.expected < event.config.total();
        node.reloaded_at = event.reload && lowered ? std::optional(event.where.at) : std::nullopt;
        last_ = node.config = event.config;
    }
    // A command may raise the expected votes too, and so does a loss of quorum.
    void on(const QuorumInput& event) override {
        using Kind = QuorumInput::Kind;
        // A file that is fetched from a majority ends the override.
        edited_ = edited_ || event.kind == Kind::kFetched || event.kind == Kind::kOwnVotes;
        for (Node& node : nodes_) {
            if (event.kind != Kind::kConfirmed &&
                (node.view.members & mask_of(event.where.node)) != 0) {
                node.reloaded_at.reset();
            }
        }
    }
    void on(const ContactChanged& event) override { nodes_[event.where.node].reloaded_at.reset(); }

    void on(const QuorumView& event) override {
        Node& node = nodes_[event.where.node];
        if (event.synchronising || !(event.node_ring == node.view.node_ring)) {
            node.reloaded_at.reset();
        }
        if (!edited_ && node.reloaded_at && event.where.at < *node.reloaded_at + kOrdered &&
            event.expected > node.view.expected && event.expected > present(node)) {
            violate(event.where, "Q9", "a reload of the same votes has ended the override");
        }
        node.view = event;
        edited_ = edited_ && !all_agree();
    }

  private:
    // What a reload makes a node say comes back from the ring within this time.
    static constexpr std::chrono::milliseconds kOrdered{50};

    struct Node {
        std::optional<ClusterConfig> config;
        QuorumView view;
        std::optional<Instant> reloaded_at;  // under lowered votes
    };

    // No node expects fewer votes. Those of a device count whether or not it gives them.
    [[nodiscard]] static std::uint32_t present(const Node& node) {
        return node.config ? node.config->votes_of(node.view.members) + node.config->device_votes
                           : 0;
    }
    // All running nodes are in one ring, and expect the votes of one file.
    [[nodiscard]] bool all_agree() const {
        return std::ranges::all_of(nodes_, [&](const Node& node) {
            return !node.config ||
                   (last_ && node.config->same_votes(*last_) && !node.view.synchronising &&
                    node.view.members == node.config->listed &&
                    node.view.expected == node.config->total());
        });
    }

    std::vector<Node> nodes_;
    std::optional<ClusterConfig> last_;  // that any node has loaded
    bool edited_ = false;  // the votes of some node's file have changed since all agreed
};

}  // namespace sim
