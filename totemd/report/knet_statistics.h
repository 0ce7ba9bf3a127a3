// KnetStatistics: the stats.knet.* keys, which show knet's counters under corosync's names.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "totem/group/cmap_store.h"
#include "totem/net/knet_transport.h"

namespace totem::daemon {

struct KnetLinkState {
    knet::Link link;
    bool connected = false;
    std::uint32_t payload = 0;  // of a packet
};
// Empty for a node that is not listed. As in corosync, this node has a loopback as its link 0.
[[nodiscard]] std::vector<KnetLinkState> knet_links(const knet::Port& port, NodeId node);

class KnetStatistics {
  public:
    static constexpr std::string_view kPrefix = "stats.knet.";

    // Updates the keys that `about`, a key or a prefix, concerns. Erases those of removed links.
    // `knet` is open.
    void fill(group::CmapStore& stats, std::string_view about, const net::KnetTransport& knet);

  private:
    std::set<std::string> shown_;  // the key prefix of each link that has keys
};

}  // namespace totem::daemon
