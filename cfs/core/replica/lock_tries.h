// LockTries: since when a process on this node has been trying to take a lock.
//
// Proxmox tries once a second, and gives up after 10 s by a signal. If that comes while its mkdir
// waits for the disks, it never releases the lock. So earlier tries count towards that wait.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "cfs/core/tree/operation.h"
#include "cfs/core/tree/tree_view.h"
#include "totem/core/types.h"

namespace cfs::replication {

class LockTries {
  public:
    using Instant = totem::Instant;

    // Notes a request. If that goes on with earlier tries, returns the time of the first.
    std::optional<Instant> note(const Change& change, std::uint32_t process, const TreeView& tree,
                                Instant now) {
        std::erase_if(tries_, [now](const auto& each) { return each.second.last + kPause < now; });
        // The kernel refuses the mkdir of a lock that is held, so only this request is seen.
        if (const auto* request = std::get_if<RequestUnlock>(&change)) {
            if (const EntryRef lock = tree.find(request->inode); lock && process != 0) {
                tries_.try_emplace({process, lock->name}, Tries{now, now}).first->second.last = now;
            }
        } else if (const auto* release = std::get_if<RemoveDirectory>(&change)) {
            tries_.erase({process, std::string(release->name)});
        } else if (const auto* take = std::get_if<MakeDirectory>(&change)) {
            const auto found = tries_.find({process, std::string(take->name)});
            return found == tries_.end() ? std::nullopt : std::optional(found->second.first);
        }
        return std::nullopt;
    }

  private:
    static constexpr std::chrono::seconds kPause{3};  // a longer one ends the tries

    struct Tries {
        Instant first;
        Instant last;
    };

    std::map<std::pair<std::uint32_t, std::string>, Tries> tries_;  // by process and name
};

}  // namespace cfs::replication
