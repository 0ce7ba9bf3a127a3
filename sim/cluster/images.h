// Images: backups of whole machines, and what restoring one does to a node's disks.
#pragma once

#include <cstdint>
#include <map>

#include "sim/model/quorum_kinds.h"
#include "sim/node/sim_node.h"

namespace sim {

// Both functions ignore a node outside the config profiles with files.
class Images {
  public:
    // It holds what a power cut would leave, and replaces the node's last image.
    void take(const SimNode& node);
    // The machine goes down, and boots again unless it was switched off.
    void restore(Instant now, SimNode& node, fault::Restore::Part part);

  private:
    struct Image {
        ConfigHost::Image config;
        StoreDisk database;
    };

    std::map<const SimNode*, Image> images_;
};

}  // namespace sim
