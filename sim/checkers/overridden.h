// Overridden: the nodes that an administrator's command to votequorum may have reached. They count
// as such until they restart or all listed nodes meet.
#pragma once

#include <set>
#include <vector>

#include "sim/trace/quorum_record.h"

namespace sim {

class Overridden {
  public:
    explicit Overridden(std::uint32_t nodes) : views_(nodes) {}

    void on(const Started& event) {
        views_[event.where.node] = {};
        nodes_ &= ~mask_of(event.where.node);
    }
    void on(const QuorumInput& event) {
        using Kind = QuorumInput::Kind;
        if (event.kind == Kind::kOverride || event.kind == Kind::kCancelWait) {
            nodes_ |= views_[event.where.node].members;
            rings_.insert(views_[event.where.node].node_ring);
        }
    }
    // `listed`: by the file of the event's node.
    void on(const QuorumView& event, NodeMask listed) {
        const std::uint32_t node = event.where.node;
        if (views_[node].node_ring != event.node_ring && (event.members & nodes_) != 0) {
            nodes_ |= mask_of(node);
        }
        views_[node] = event;
        const bool whole = (listed & ~event.members) == 0;
        if (whole && !event.synchronising && !rings_.contains(event.node_ring)) {
            nodes_ &= ~mask_of(node);
        }
    }

    [[nodiscard]] bool any_of(NodeMask nodes) const noexcept { return (nodes & nodes_) != 0; }

  private:
    std::vector<QuorumView> views_;  // the last of each node
    std::set<RingId> rings_;         // in which a command was given
    NodeMask nodes_ = 0;
};

}  // namespace sim
