// KnetPaths: what knet's pings tell about the paths that no heartbeat measures. These lead to a
// corosync, or to a node that has not been heard yet.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "health/ping_loss.h"
#include "totem/knet/port.h"
#include "totem/link/path.h"

namespace totem::daemon {

class KnetPaths {
  public:
    // Reads the counters of pings, at most once a second.
    void sample(Instant at, const knet::Port& port);
    // Fills in those of `paths` whose state is unknown, and each MTU that is below the route's.
    void complete(const knet::Port& port, std::vector<link::PathStatus>& paths) const;

  private:
    Instant sampled_{};
    std::map<std::pair<NodeId, LinkId>, health::PingLoss> losses_;
};

}  // namespace totem::daemon
