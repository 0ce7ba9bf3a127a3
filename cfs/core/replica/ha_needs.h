// HaNeeds: what Proxmox's HA needs from this replica to keep its watchdog fed while disks are slow.
//
// Its two services feed the watchdog each time they have taken or renewed their lock, every 10 s.
// The node is reset 60 s after the last time. So their loops must not wait for a disk: neither in
// a change of their own, nor for a directory or a lock that is held for another program's change.
//
// Source: docs/internals/replication.md, "When a write is acknowledged".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cfs/core/replica/replica_turns.h"
#include "cfs/core/tree/history.h"
#include "cfs/core/tree/tree_view.h"
#include "totem/core/types.h"

namespace cfs::replication {

class HaNeeds {
  public:
    using Instant = totem::Instant;

    explicit HaNeeds(NodeId self) : self_(self) {}

    // Notes the locks that were renewed before cfsd started. `time` is the wall clock, in s.
    void inherit(const TreeView& tree, std::uint64_t time, Instant now);
    // An operation has taken effect. `process` has asked for it on this node; 0: not known.
    void note(const Record& record, std::uint32_t process, Instant now);

    // Whether the operation is HA's, so that a backlog counts as a disk.
    [[nodiscard]] bool includes(const Record& record, std::uint32_t process, Instant now) const;
    // When an operation that has waited `since` then must stop waiting for the disks, because it
    // may be what keeps a service from renewing its lock. `turns` are those of the open epoch.
    [[nodiscard]] std::optional<Instant> gives_way_at(const Record& record, Instant since,
                                                      const Turns& turns, Instant now) const;

  private:
    struct Service {
        NodeId node = totem::kNoNode;
        std::uint32_t process = 0;
        Instant fed;
    };

    NodeId self_;
    std::map<std::string, Service, std::less<>> services_;  // by the path of the lock
};

}  // namespace cfs::replication
