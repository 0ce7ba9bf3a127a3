// HaServices: where Proxmox's HA services run, and when each has last fed its watchdog.
//
// The two services feed the watchdog each time they have taken or renewed their lock, every 10 s.
// The node is reset 60 s after the last time. DiskWaits decides what follows from that.
//
// Source: docs/internals/replication.md, "When a write is acknowledged".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "cfs/core/replica/replica_turns.h"
#include "cfs/core/tree/history.h"
#include "cfs/core/tree/tree_view.h"
#include "totem/core/types.h"

namespace cfs::replication {

// The lock of the manager or of an agent.
[[nodiscard]] bool is_service_lock(std::string_view path);

class HaServices {
  public:
    using Instant = totem::Instant;

    explicit HaServices(NodeId self) : self_(self) {}

    // Notes the locks that were renewed before cfsd started. `time` is the wall clock, in s.
    void inherit(const TreeView& tree, std::uint64_t time, Instant now);
    // An operation has taken effect. `process` has asked for it on this node; 0: not known.
    void note(const Record& record, std::uint32_t process, Instant now);

    [[nodiscard]] bool run_in(std::uint32_t process, Instant now) const;
    // The oldest feeding among the services that a waiting change of this node could hold up.
    // `subject` is that of its record, and `turns` are those of the open epoch.
    [[nodiscard]] std::optional<Instant> fed_behind(std::string_view subject, const Turns& turns,
                                                    Instant now) const;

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
