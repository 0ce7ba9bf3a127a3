// Cluster: the nodes and options of a corosync.conf, as an experiment uses them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "totem/config/cluster_config.h"
#include "totem/config/timers.h"
#include "totem/core/result.h"

namespace sim {

// Nodes as positions in Cluster::nodes, ascending. These are not node ids.
using NodeList = std::vector<std::uint32_t>;

struct ClusterNode {
    std::uint32_t id = 0;
    std::string name{};
    std::uint32_t votes = 1;
    std::string site{};  // empty: none
};

// quorum.device.net, which only corosync-qdevice reads.
struct DeviceNet {
    bool ffsplit = true;                 // or else lms
    std::string tie_breaker = "lowest";  // or "highest", or a node id
    bool keeps_active = true;
};

struct Cluster {
    std::vector<ClusterNode> nodes{};  // by ascending id
    // The link numbers of corosync.conf, ascending. Elsewhere a network is a position in this list.
    std::vector<std::uint8_t> networks{0};
    // As the file gives them: a timer of 0 is derived, see timers().
    totem::config::TotemConfig totem{};
    totem::config::QuorumConfig quorum{};
    DeviceNet device{};
    bool old_member_list =
        false;  // the file has no nodelist, so token does not grow with the nodes
    bool without_provider = false;  // the file names none; votequorum is simulated all the same
    NodeList corosync{};            // these run a model of corosync instead of totemd
    bool pmxcfs = false;            // all run a model of pmxcfs instead of cfsd
    // Absent: on only in a comparison, which is about Proxmox VE.
    std::optional<bool> files_follow_quorum{};
    std::optional<totem::Duration> files_disk_wait{};
    // Sentences for the user: where the simulation differs from what the file asks for.
    std::vector<std::string> notes{};

    [[nodiscard]] NodeList everybody() const;
    // corosync 3 has encryption and several links only on knet.
    [[nodiscard]] bool fits_corosync() const {
        return totem.transport == totem::config::Transport::kKnet ||
               (networks.size() == 1 && !totem.secauth);
    }
    // What totemd's configuration code needs to derive timers and votes.
    [[nodiscard]] totem::config::ClusterConfig as_config() const;
    // 0 without a quorum device.
    [[nodiscard]] std::uint32_t device_votes() const;
    // The timers that totemd would run with, for the present number of nodes.
    [[nodiscard]] totem::config::EffectiveTimers timers() const;
    // "site A", "all nodes", "node3" or "node1, node2".
    [[nodiscard]] std::string describe(const NodeList& some) const;
};

// node1 to nodeN with one vote each, one network and corosync 3's default timers.
[[nodiscard]] Cluster default_cluster(std::uint32_t nodes);
// Reads a corosync.conf. It resolves no name and need not list this host.
[[nodiscard]] totem::Result<Cluster> load_cluster(const std::string& path);
[[nodiscard]] totem::Result<Cluster> parse_cluster(const std::string& text,
                                                   const std::string& path);
// The error is for a value with which corosync-qdevice would not start.
[[nodiscard]] totem::Result<void> read_device_net(const totem::config::ClusterConfig& file,
                                                  DeviceNet& device);
// The nodes that `word` means: a site, a node's name, a node id, a range of ids ("3-5") or "all".
[[nodiscard]] totem::Result<NodeList> find_nodes(const Cluster& cluster, const std::string& word);

}  // namespace sim
