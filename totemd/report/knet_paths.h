// KnetPaths: libknet's links as paths, for `pvecm explain`.
#pragma once

#include <map>
#include <vector>

#include "health/ping_loss.h"
#include "totem/group/stack.h"
#include "totem/net/knet_transport.h"

namespace totem::daemon {

class KnetPaths {
  public:
    explicit KnetPaths(NodeId self) : self_(self) {}

    // Reads the counters of pings, at most once a second.
    void sample(Instant at, const net::KnetTransport& transport);
    // `measured` has one path for each peer: what the heartbeats find over all links together.
    [[nodiscard]] std::vector<link::PathStatus> paths(
        const net::KnetSample& hosts, const std::vector<link::PathStatus>& measured) const;

  private:
    [[nodiscard]] std::size_t loss(NodeId peer, const net::KnetLinkStatus& knet) const;

    NodeId self_;
    Instant sampled_{};
    std::map<std::pair<NodeId, LinkId>, diagnosis::PingLoss> losses_;
};

}  // namespace totem::daemon
