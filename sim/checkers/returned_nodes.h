// ReturnedNodes: the nodes that were off while votes were edited under an override, and have
// started beside the quorate ring with that edit, on a sound network. They must form no second
// quorum.
#pragma once

#include <vector>

#include "sim/trace/promise_record.h"
#include "sim/trace/quorum_record.h"

namespace sim {

class ReturnedNodes {
  public:
    explicit ReturnedNodes(std::uint32_t nodes) : nodes_(nodes) {}

    void on(const FaultChanged& event) {
        faults_ += event.begins ? 1 : -1;
        forget(~NodeMask{0});
    }
    void on(const Failed& event) {
        Node& node = nodes_[event.where.node];
        node = {.knows_edit = node.knows_edit || (node.runs && edited_), .base = node.base};
        forget(mask_of(event.where.node));
    }
    void on(const QuorumView& event) {
        nodes_[event.where.node].quorate = event.quorate;
        forget(event.quorate ? 0 : mask_of(event.where.node));
    }
    void on(const ConfigLoaded& event) {
        Node& node = nodes_[event.where.node];
        const ClusterConfig& file = event.config;
        edited_ = edited_ || file.rival;
        node.runs = true;
        node.made_edit = file.rival && event.reload && node.quorate;
        node.base = file.rival ? node.base : file.version;
        node.beside = 0;
        if (event.reload || file.rival || node.knows_edit || faults_ != 0) {
            return;
        }
        for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
            const Node& other = nodes_[index];
            if (other.quorate && other.made_edit && other.base >= file.version) {
                node.beside |= mask_of(index) & file.listed;
            }
        }
    }

    // Whether all `members` have returned beside the ring of `other`.
    [[nodiscard]] bool all_beside(NodeMask members, std::uint32_t other) const {
        for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
            if ((members & mask_of(index)) != 0 && (nodes_[index].beside & mask_of(other)) == 0) {
                return false;
            }
        }
        return true;
    }

  private:
    struct Node {
        bool knows_edit = false;  // an earlier incarnation has run since the first such edit
        std::uint32_t base = 0;   // its last version without such an edit
        bool runs = false;
        bool quorate = false;
        bool made_edit = false;
        NodeMask beside = 0;
    };

    void forget(NodeMask others) {
        for (Node& node : nodes_) {
            node.beside &= ~others;
        }
    }

    std::vector<Node> nodes_;
    int faults_ = 0;  // that last now
    bool edited_ = false;
};

}  // namespace sim
