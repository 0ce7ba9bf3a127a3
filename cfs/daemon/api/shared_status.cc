#include "cfs/daemon/api/shared_status.h"

#include <algorithm>

namespace cfs {

namespace {

std::map<std::string, std::uint64_t> versions_of(const NodeValues& values) {
    std::map<std::string, std::uint64_t> versions;
    for (const auto& [key, value] : values.table()) {
        if (!value.data.empty() && key != kAddressKey) {
            versions.emplace_hint(versions.end(), key, value.version);
        }
    }
    return versions;
}

}  // namespace

const NodeValues* SharedStatus::values_of(NodeId node) const {
    if (node == self_) {
        return &store_.values.own();
    }
    const auto found = store_.values.others().find(node);
    return found == store_.values.others().end() ? nullptr : &found->second;
}

std::string SharedStatus::value(const ClusterInfo& cluster, std::string_view node,
                                std::string_view key) {
    const std::scoped_lock lock(mutex_);
    const NodeValues* values = nullptr;
    const auto listed = std::ranges::find(cluster.nodes, node, &ClusterNode::name);
    if (!node.empty() && listed != cluster.nodes.end()) {
        values = values_of(listed->id);
    } else if (node.empty() || node == host_name_) {
        values = &store_.values.own();
    }
    return values == nullptr || key == kAddressKey ? std::string() : std::string(values->get(key));
}

StatusVersions SharedStatus::versions(const ClusterInfo& cluster) {
    const std::scoped_lock lock(mutex_);
    StatusVersions all;
    for (const ClusterNode& node : cluster.nodes) {
        if (const NodeValues* values = values_of(node.id)) {
            all[node.name] = versions_of(*values);
        }
    }
    if (std::ranges::count(cluster.nodes, self_.load(), &ClusterNode::id) == 0) {
        all[host_name_] = versions_of(store_.values.own());
    }
    return all;
}

}  // namespace cfs
