// SoundMajorities: the largest sets of nodes that have stayed in contact, and have a majority
// without a quorum device's vote. If only the line between nodes 1 and 3 fails, there are two.
#pragma once

#include <vector>

#include "sim/model/network_state.h"
#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

class SoundMajorities {
  public:
    SoundMajorities(ClusterConfig file, std::uint32_t networks);

    // It hits a line, or else its nodes. Contact lasts until every network has had a fault.
    void add(const Fault& fault);
    // All nodes are sound again.
    void reset();
    // None is, until then.
    void clear() { sets_.clear(); }

    [[nodiscard]] const std::vector<NodeMask>& sets() const noexcept { return sets_; }
    [[nodiscard]] bool include(std::uint32_t node) const;
    [[nodiscard]] bool is_majority(NodeMask nodes) const;

  private:
    void part(const fault::Paths& line);

    ClusterConfig file_;
    NetworkMask networks_;
    NetworkMask sound_networks_ = 0;
    std::vector<fault::Paths> masked_;  // by a sound network
    std::vector<NodeMask> sets_;
};

}  // namespace sim
