// The two ways in which a process of Proxmox VE tells for which user it works. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "cfs/core/status/cluster_log.h"
#include "totem/core/types.h"

namespace cfs {

// The name of a worker begins so, and its title goes on.
inline constexpr std::string_view kTaskTitle = "task UPID:";

struct ProxmoxTask {
    std::string type;
    std::string user;
};

// From "task UPID:node:pid:pstart:start:type:id:user:". Absent for any other text.
[[nodiscard]] std::optional<ProxmoxTask> task_in_title(std::string_view title);

// An edit of a guest needs no task. It first logs "update VM ID: ..." with its user. The same
// process serves other users afterwards, so that entry counts only for a moment.
class GuestEdits {
  public:
    static constexpr std::chrono::seconds kValidFor{5};

    // An entry of this node. Its text is not kept.
    void on_log_entry(totem::Instant now, const LogEntry& entry);
    // The process has refreshed its view of the files. Each request begins so, also after one that
    // has failed. An edit does it when it takes the guest's lock, which is before its entry.
    void on_refresh(std::uint32_t process);
    // The user for whom the process writes this file, or its temporary file. Empty: not known.
    [[nodiscard]] std::string user_of(totem::Instant now, std::uint32_t process,
                                      std::string_view path) const;

  private:
    struct Edit {
        std::string file;  // such as "/qemu-server/100.conf"
        std::string user;
        totem::Instant end{};
    };

    std::map<std::uint32_t, Edit> edits_;  // by process
};

}  // namespace cfs
