// SharedStatus: the status store behind a lock, and its nodes by the names that clients use.
//
// The API thread changes the store, and the mount reads it. The group thread never takes this lock.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "cfs/core/status/status_store.h"
#include "cfs/fuse/files.h"

namespace cfs {

class SharedStatus {
  public:
    explicit SharedStatus(std::string host_name) : host_name_(std::move(host_name)) {}

    // Calls `function` with the store, which nothing else uses meanwhile.
    template <typename Function>
    decltype(auto) use(Function&& function) {
        const std::scoped_lock lock(mutex_);
        return std::forward<Function>(function)(store_);
    }

    void set_self(NodeId self) { self_ = self; }

    // `node` is a name from the node list, or empty or the host name for this node. Empty result:
    // there is no such value.
    [[nodiscard]] std::string value(const ClusterInfo& cluster, std::string_view node,
                                    std::string_view key);
    [[nodiscard]] StatusVersions versions(const ClusterInfo& cluster);

  private:
    // With the mutex held. Null if none are known.
    [[nodiscard]] const NodeValues* values_of(NodeId node) const;

    const std::string host_name_;
    std::atomic<NodeId> self_{totem::kNoNode};
    std::mutex mutex_;
    StatusStore store_;
};

}  // namespace cfs
