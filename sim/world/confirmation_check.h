// K4: when a corosync.conf is first confirmed, enough hosts have really stored it.
#pragma once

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

    ConfirmationCheck(Findings& findings, std::uint32_t nodes, ReadFile on_disk, ReadFile running)
        : Checker("confirmation", findings),
          on_disk_(std::move(on_disk)),
          running_(std::move(running)),
          nodes_(nodes) {}

    using Checker::on;
    void on(const Started& event) override { nodes_[event.where.node].confirmed.reset(); }
    void on(const ConfigLoaded& event) override {
        Node& node = nodes_[event.where.node];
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

  private:
    struct Node {
        std::vector<ClusterConfig> loaded;
        // The last of them that it has confirmed. The record of that may not outlast a restart.
        std::optional<std::size_t> confirmed;
    };

    // The previous file may be a later one that others have confirmed, or have forced by an
    // override.
    [[nodiscard]] bool suffice(const Node& node, NodeMask holders) const {
        for (std::size_t i = node.confirmed.value_or(0); i < node.loaded.size(); ++i) {
            const ClusterConfig& base = node.loaded[i];
            const bool previous = !node.confirmed || confirmed_votes_.contains(base.identity()) ||
                                  (base.rival && base.version != node.loaded.back().version);
            if (previous && 2 * (base.votes_of(holders) + base.device_votes) >= base.total()) {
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
    std::vector<Node> nodes_;
    std::map<std::string, NodeMask> stored_;  // at any time
    std::set<std::string> confirmed_;
    std::set<std::uint64_t> confirmed_votes_;  // ClusterConfig::identity()
};

}  // namespace sim
