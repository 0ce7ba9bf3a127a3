// NodeDirectories: compares /etc/pve/nodes with the node list, for `pvecm health`.
#pragma once

#include "cfs/daemon/published.h"

namespace cfs {

class NodeDirectories {
  public:
    // Raises or clears its alerts.
    void check(Published& files);

  private:
    bool existed_ = false;  // a cluster that was made without pvecm need not have the directory
};

}  // namespace cfs
