// OpenSaves: the open files through which a program has emptied a file, and so is saving it.
//
// Such a step and the later writes do not wait for slow disks, and close or fsync does. Only the
// close of a process that has written waits: a shell closes one descriptor before it writes, and
// its children close theirs in between. The handle serves as Submit::save. Safe in any thread.
#pragma once

#include <cstdint>
#include <fcntl.h>
#include <map>
#include <mutex>
#include <set>

#include "cfs/fuse/low_level.h"

namespace cfs {

// The handle of a tree's file has, from the lowest bit up: whether it reads, a number that tells it
// from its opener's other handles, and its opener. The number is 0 if it cannot save.
inline constexpr unsigned kHandleNumberBits = 23;

class OpenSaves {
  public:
    // For a file that is being opened for writing.
    [[nodiscard]] fuse_file_info numbered(fuse_file_info info) {
        const std::scoped_lock lock(mutex_);
        last_number_ = last_number_ % kNumberMax + 1;
        info.fh |= last_number_ << 1U;
        return info;
    }
    [[nodiscard]] static bool can_save(const fuse_file_info& info) {
        return (key(info) & kNumberMax) != 0;
    }

    [[nodiscard]] static std::uint64_t save_of(const fuse_file_info& info) {
        return can_save(info) ? key(info) : 0;
    }

    // A number that these return is the save that the call belongs to, or 0.
    std::uint64_t on_truncate(const fuse_file_info& info) {
        if (!can_save(info)) {
            return 0;
        }
        const std::scoped_lock lock(mutex_);
        return written_.try_emplace(key(info)).first->first;
    }
    // No write need follow a creation, so each close waits.
    void on_create(const fuse_file_info& info) {
        const std::scoped_lock lock(mutex_);
        written_[key(info)].insert(kAnyProcess);
    }
    std::uint64_t on_write(const fuse_file_info& info) {
        const std::scoped_lock lock(mutex_);
        const auto save = written_.find(key(info));
        if (save == written_.end() || (info.flags & (O_APPEND | O_DSYNC)) != 0) {
            return 0;
        }
        save->second.insert(info.lock_owner);
        return save->first;
    }
    [[nodiscard]] std::uint64_t on_fsync(const fuse_file_info& info) const {
        const std::scoped_lock lock(mutex_);
        return written_.contains(key(info)) ? key(info) : 0;
    }
    [[nodiscard]] std::uint64_t on_close(const fuse_file_info& info) const {
        const std::scoped_lock lock(mutex_);
        const auto save = written_.find(key(info));
        const bool waits = save != written_.end() && (save->second.contains(info.lock_owner) ||
                                                      save->second.contains(kAnyProcess));
        return waits ? save->first : 0;
    }

    void release(const fuse_file_info& info) {
        const std::scoped_lock lock(mutex_);
        written_.erase(key(info));
    }

  private:
    static constexpr std::uint64_t kAnyProcess = 0;  // also if the kernel names none
    static constexpr std::uint64_t kNumberMax = (std::uint64_t{1} << kHandleNumberBits) - 1;

    [[nodiscard]] static std::uint64_t key(const fuse_file_info& info) { return info.fh >> 1U; }

    mutable std::mutex mutex_;
    std::uint64_t last_number_ = 0;
    // By save: the processes that have written. The kernel's lock owner covers all threads of one.
    std::map<std::uint64_t, std::set<std::uint64_t>> written_;
};

}  // namespace cfs
