// K4: when a corosync.conf is first confirmed, enough hosts have really synced it. And a file that
// all its nodes run is confirmed.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/trace/checker.h"

namespace sim {

class ConfirmationCheck : public Checker {
  public:
    // The text of a node's file. `running` gives "" unless the node takes it for confirmed.
    using ReadFile = std::function<std::string(std::uint32_t node)>;

    // `expected_votes`: as the files state them, or 0.
    ConfirmationCheck(Findings& findings, std::uint32_t nodes, ReadFile on_disk, ReadFile running,
                      std::uint32_t expected_votes = 0)
        : Checker("confirmation", findings),
          on_disk_(std::move(on_disk)),
          running_(std::move(running)),
          expected_votes_(expected_votes),
          nodes_(nodes) {}

    using Checker::on;
    void on(const Started& event) override {
        nodes_[event.where.node].confirmed.reset();
        nodes_[event.where.node].view = {};
        nodes_[event.where.node].had_own_quorum = false;
    }
    void on(const QuorumView& event) override {
        Node& node = nodes_[event.where.node];
        const bool unaided = !node.loaded.empty() && event.expected >= node.loaded.back().total();
        const bool kept = node.had_own_quorum && event.node_ring == node.view.node_ring;
        if (event.node_ring != node.view.node_ring) {
            node.in_majority_until = {};
        }
        node.had_own_quorum = event.quorate && !event.synchronising && (unaided || kept);
        node.view = event;
    }
    void on(const ConfigLoaded& event) override {
        Node& node = nodes_[event.where.node];
        if (event.reload && node.view.quorate && !node.loaded.empty()) {
            const ClusterConfig& base = node.loaded.back();
            const std::uint32_t votes = base.votes_of(node.view.members) + base.device_votes;
            // A low number in the file or in cmap is no override to the node.
            const std::uint32_t stated =
                base.expected_in_cmap != 0 ? base.expected_in_cmap : expected_votes_;
            if (node.view.expected >= base.total() || node.had_own_quorum ||
                2 * votes > base.total() || (stated != 0 && 2 * votes > stated)) {
                node.in_majority_until = event.where.at + kRingReadEvery;
            }
            if (event.where.at < node.in_majority_until) {
                loaded_in_majority_.insert(event.config.identity());
            }
        }
        node.had_own_quorum = node.had_own_quorum && node.loaded.back().same_votes(event.config);
        node.loaded.push_back(event.config);
        read_disks();
    }
    void on(const QuorumInput& event) override {
        if (event.kind != QuorumInput::Kind::kConfirmed || running_(event.where.node).empty()) {
            return;
        }
        read_disks();
        Node& node = nodes_[event.where.node];
        const std::string file = running_(event.where.node);
        const NodeMask holders = stored_[file];
        if (confirmed_.insert(file).second && applies("K4") && !suffice(node, holders)) {
            violate(event.where, "K4",
                    "confirmed a file that only " + members_text(holders) + " have stored");
        }
        node.confirmed = node.loaded.size() - 1;
        confirmed_votes_.insert(node.loaded.back().identity());
    }
    void on(const Settled& event) override {
        const Node& first = nodes_[event.where.node];
        if (count_of(event.members) < 2 || first.loaded.empty() ||
            first.loaded.back().listed != event.members || !applies("K4")) {
            return;
        }
        for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
            if ((event.members & mask_of(node)) != 0 && running_(node).empty()) {
                violate(Where{event.where.at, node, nodes_[node].view.where.life}, "K4",
                        "has not confirmed the file that all nodes run");
            }
        }
    }

  private:
    static constexpr std::chrono::milliseconds kRingReadEvery{1500};

    struct Node {
        QuorumView view;
        // An override hides that a reload has ended the majority, until the ring is read again.
        Instant in_majority_until{};
        bool had_own_quorum = false;  // in this ring and by these votes, before any override
        std::vector<ClusterConfig> loaded;
        // The last of them that it has confirmed. The record of that may not outlast a restart.
        std::optional<std::size_t> confirmed;
    };

    // The previous file may be a later one that others have confirmed, or have forced by an
    // override.
    [[nodiscard]] bool suffice(const Node& node, NodeMask holders) const {
        const std::uint32_t tie =
            loaded_in_majority_.contains(node.loaded.back().identity()) ? 1 : 0;
        for (std::size_t i = node.confirmed.value_or(0); i < node.loaded.size(); ++i) {
            const ClusterConfig& base = node.loaded[i];
            const bool previous = !node.confirmed || confirmed_votes_.contains(base.identity()) ||
                                  (base.rival && base.version != node.loaded.back().version);
            if (previous && 2 * (base.votes_of(holders) + base.device_votes) + tie > base.total()) {
                return true;
            }
        }
        return (node.loaded.back().listed & ~holders) == 0;
    }
    void read_disks() {
        for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
            stored_[on_disk_(node)] |= mask_of(node);
        }
    }

    ReadFile on_disk_;
    ReadFile running_;
    std::uint32_t expected_votes_;
    std::vector<Node> nodes_;
    std::map<std::string, NodeMask> stored_;  // at any time
    std::set<std::string> confirmed_;
    std::set<std::uint64_t> confirmed_votes_;     // ClusterConfig::identity()
    std::set<std::uint64_t> loaded_in_majority_;  // likewise; by some node without an override
};

}  // namespace sim
