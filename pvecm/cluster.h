// What the commands ask of the cluster engine on this machine: client_doors.h asks a real one,
// tests invent one.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "totem/core/result.h"
#include "totemctl/engine/quorum_view.h"

namespace pvecm {

using totemctl::ListedNode;
using totemctl::Member;
using totemctl::View;

// Why there is no answer: the text for stderr, without the last line end.
struct ClusterError {
    std::string text;
};

// Values of the engine's maps, by key. Unsigned numbers are in decimal.
using MapKeys = std::map<std::string, std::string>;

class Cluster {
  public:
    Cluster() = default;
    Cluster(const Cluster&) = delete;
    Cluster& operator=(const Cluster&) = delete;
    Cluster(Cluster&&) = delete;
    Cluster& operator=(Cluster&&) = delete;
    virtual ~Cluster() = default;

    [[nodiscard]] virtual totem::Result<View, ClusterError> look() = 0;
    // For all nodes, until the configuration is read again.
    [[nodiscard]] virtual totem::Result<void, ClusterError> set_expected(std::uint32_t votes) = 0;
    // The keys that begin with `prefix`; "stats." selects the statistics map.
    [[nodiscard]] virtual totem::Result<MapKeys, ClusterError> keys(const std::string& prefix) = 0;
    // Makes all members read their configuration and key again. The error is this node's.
    [[nodiscard]] virtual totem::Result<void, ClusterError> reload() = 0;
    // Ends the ring daemon of another member. It succeeds once the request is sent.
    [[nodiscard]] virtual totem::Result<void, ClusterError> kill_node(totem::NodeId node) = 0;
    // Ends the registration of this node's quorum device, if it has one.
    [[nodiscard]] virtual totem::Result<void, ClusterError> unregister_device() = 0;
    // Keeps this process in one process group until it ends. After a restart of the engine, the
    // next call joins again.
    [[nodiscard]] virtual totem::Result<void, ClusterError> stay_in_group(
        std::string_view group) = 0;
    // The nodes that have a process in it.
    [[nodiscard]] virtual totem::Result<std::set<totem::NodeId>, ClusterError> nodes_in_group(
        std::string_view group) = 0;
    // The name that the resolver has for a numeric address, else the address.
    [[nodiscard]] virtual std::string name_of(const std::string& address) = 0;
};

}  // namespace pvecm
