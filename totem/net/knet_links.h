// KnetLinks: the hosts and links of a libknet instance, kept equal to the node list, and their
// state. As in corosync, this node is a host too, with a loopback as its link 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "totem/net/knet_handle.h"
#include "totem/net/peer_table.h"

namespace totem::net {

enum class KnetPolicy : std::uint8_t { kPassive, kActive, kRoundRobin };  // libknet's values

struct KnetLinkOptions {
    std::uint8_t priority = 1;
    std::uint8_t pong_count = 2;
    std::uint32_t ping_interval = 0;  // ms
    std::uint32_t ping_timeout = 0;   // ms
    std::uint32_t ping_precision = 0;

    friend bool operator==(const KnetLinkOptions&, const KnetLinkOptions&) = default;
};

// One network.
struct KnetLinkConfig {
    LinkId link{};
    IpAddress local;
    std::uint16_t port = 0;
    std::vector<Peer> peers;  // the node list, with or without this node
    KnetLinkOptions options;
};

// A statistic under the name that corosync gives it.
struct KnetCounter {
    std::string_view name;
    std::uint64_t value = 0;
    std::size_t bytes = 0;  // of its type
};

struct KnetLinkStatus {
    LinkId link{};
    bool enabled = false;
    bool connected = false;
    std::uint32_t mtu = 0;  // payload per packet, as discovered
    std::string source;
    std::string destination;
    std::vector<KnetCounter> counters;
};

struct KnetHostStatus {
    bool reachable = false;
    std::vector<KnetLinkStatus> links;  // ascending
};

class KnetLinks {
  public:
    // `knet` must outlive this.
    KnetLinks(KnetHandle& knet, NodeId self) : knet_(&knet), self_(self) {}

    // Calls libknet only for what differs. With no networks it removes all hosts. Returns an error
    // for the log, after which some of the changes have been made; empty means success.
    [[nodiscard]] std::string assign(std::span<const KnetLinkConfig> networks, KnetPolicy policy);

    // Ascending, with this node.
    [[nodiscard]] std::vector<NodeId> hosts() const;
    // Absent for a node that is not listed.
    [[nodiscard]] std::optional<KnetHostStatus> status(NodeId node) const;
    [[nodiscard]] std::vector<KnetCounter> handle_counters() const;

  private:
    struct Link {
        IpAddress local;
        IpAddress remote;
        std::uint16_t port = 0;
        std::optional<KnetLinkOptions> options;
    };
    struct Host {
        std::optional<KnetPolicy> policy;
        std::map<LinkId, Link> links;
    };
    using Hosts = std::map<NodeId, Host>;

    [[nodiscard]] Hosts plan(std::span<const KnetLinkConfig> networks, KnetPolicy policy) const;
    [[nodiscard]] std::string update_host(NodeId node, const Host& wanted);
    // These return false with errno set.
    [[nodiscard]] bool update_link(NodeId node, LinkId number, const Link& wanted);
    [[nodiscard]] bool remove_link(NodeId node, LinkId number);
    [[nodiscard]] bool remove_others(NodeId node, const Hosts& wanted);

    KnetHandle* knet_;
    NodeId self_;
    Hosts hosts_;  // as libknet has them
};

}  // namespace totem::net
