// Recovery: whether a cluster has got over some faults. None of them lasts or has an effect on its
// way, and the nodes of one corosync.conf run it in one ring, with its votes and none in
// quarantine.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/checker.h"

namespace sim {

// Differs for each text of corosync.conf.
[[nodiscard]] inline std::uint64_t text_id(const ClusterConfig& file) {
    return combine(file.identity(), file.edit);
}

class Recovery {
  public:
    explicit Recovery(const Options& options);

    // Only for the faults in question.
    void on(const FaultChanged& event);
    void on(const Started& event);
    void on(const Failed& event);
    void on(const ConfigLoaded& event);
    void on(const QuorumInput& event);
    void on(const StateChanged& event);
    void on(const Configured& event);
    void on(const ContactChanged& event);
    void on(const QuorumView& event);

    [[nodiscard]] bool faults_last() const noexcept { return faults_ != 0; }
    [[nodiscard]] bool is_complete(Instant now) const;
    // That of the first running node. There must be one.
    [[nodiscard]] const ClusterConfig& file() const;
    // Of the node's ring; none while it has left that.
    [[nodiscard]] NodeMask members(std::uint32_t node) const { return nodes_[node].members; }
    [[nodiscard]] NodeMask quarantined_by(std::uint32_t node) const {
        return nodes_[node].quarantines;
    }

  private:
    struct Node {
        NodeMask members = 0;
        NodeMask quarantines = 0;
        bool quorate = true;
        std::optional<std::uint32_t> expected;  // none without votequorum
        bool own_votes = false;                 // they were set at run time
    };

    [[nodiscard]] bool has_settled(std::uint32_t index, const ClusterConfig& file) const;

    std::vector<Node> nodes_;
    std::vector<ClusterConfig> files_;  // the last of each node
    NodeMask running_ = 0;
    Duration notice_;  // a node has noticed a fault within this time
    int faults_ = 0;
    Instant calm_from_{};
};

}  // namespace sim
