// Migrations: which processes of this node are migrating a guest.
//
// Proxmox's task writes `lock: migrate` into the guest's file, and later moves that file while the
// guest is paused. The line goes once the guest runs again. DiskWaits decides what follows.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/core/tree/history.h"
#include "cfs/core/tree/tree_view.h"
#include "totem/core/types.h"

namespace cfs::replication {

// Whether a migration makes changes with this subject while its guest is paused.
[[nodiscard]] bool is_changed_in_a_pause(std::string_view subject);

class Migrations {
  public:
    using Instant = totem::Instant;

    // An operation has taken effect on `tree`. `process` is as in HaServices::note().
    void note(const Record& record, std::uint32_t process, const TreeView& tree);
    void note_lookup(std::uint32_t process, Instant now) {
        last_lookup_ = run_in(process) ? now : last_lookup_;
    }

    [[nodiscard]] bool run_in(std::uint32_t process) const;
    [[nodiscard]] std::vector<std::uint32_t> processes() const;
    // By any of these processes.
    [[nodiscard]] std::optional<Instant> last_lookup() const { return last_lookup_; }

  private:
    std::map<std::string, std::uint32_t> processes_;  // by the path of the guest's file
    std::optional<Instant> last_lookup_;
};

}  // namespace cfs::replication
