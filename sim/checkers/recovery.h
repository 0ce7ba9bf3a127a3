// Recovery: whether a cluster has got over some faults. None of them lasts or has an effect on its
// way, and all nodes are in one ring, with all votes expected and no node in quarantine.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/checker.h"

namespace sim {

class Recovery {
  public:
    explicit Recovery(const Options& options);

    // Only for the faults in question.
    void on(const FaultChanged& event);
    void on(const Started& event) { nodes_[event.where.node] = {}; }
    void on(const Failed& event) { nodes_[event.where.node] = {}; }
    void on(const StateChanged& event);
    void on(const Configured& event);
    void on(const ContactChanged& event);
    void on(const QuorumView& event);

    [[nodiscard]] bool faults_last() const noexcept { return faults_ != 0; }
    [[nodiscard]] bool is_complete(Instant now) const;
    // Of the node's ring; none while it has left that.
    [[nodiscard]] NodeMask members(std::uint32_t node) const { return nodes_[node].members; }
    [[nodiscard]] NodeMask quarantined_by(std::uint32_t node) const {
        return nodes_[node].quarantines;
    }

  private:
    struct Node {
        NodeMask members = 0;
        NodeMask quarantines = 0;
        bool has_all_votes = true;
    };

    std::vector<Node> nodes_;
    std::uint32_t votes_;
    Duration notice_;  // a node has noticed a fault within this time
    int faults_ = 0;
    Instant calm_from_{};
};

}  // namespace sim
