// When a node under Proxmox VE generates the cluster's id.
//
// Source: docs/internals/files.md, "The cluster's id".
#pragma once

#include <cstddef>

#include "cfs/core/replica/replica.h"
#include "cfs/core/tree/cluster_id.h"

namespace cfs {

// `listed` counts the nodes of the node list.
[[nodiscard]] inline bool generates_cluster_id(const TreeView& tree, const Status& status,
                                               NodeId self, std::size_t listed) {
    const EntryRef file = tree.child(kRootInode, kClusterIdName);
    if (status.obstacle != Obstacle::kNone || !status.all_read_put || holds_cluster_id(file) ||
        (file && file->is_directory())) {
        return false;
    }
    const bool has_config = tree.child(kRootInode, "corosync.conf") != nullptr;
    if (status.local) {
        return !has_config;  // or the cluster may have an id that this node has not seen
    }
    // A new cluster's first operation must be the import of its corosync.conf. Votes do not count,
    // since two sides can have quorum, but only one can have most nodes.
    return has_config && !status.override_epoch && status.foreign.empty() &&
           status.synced == status.members && 2 * status.synced.size() > listed &&
           status.synced.front() == self;
}

}  // namespace cfs
