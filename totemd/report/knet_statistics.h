// KnetStatistics: the stats.knet.* keys, which show libknet's counters under corosync's names.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "totem/group/cmap_store.h"
#include "totem/net/knet_transport.h"

namespace totem::daemon {

class KnetStatistics {
  public:
    static constexpr std::string_view kPrefix = "stats.knet.";

    // Updates the keys that `about`, a key or a prefix, concerns. Erases those of removed links,
    // and of all links while their state is unknown.
    void fill(group::CmapStore& stats, std::string_view about, const net::KnetTransport& knet);

  private:
    std::set<std::string> shown_;  // the key prefix of each link that has keys
};

}  // namespace totem::daemon
