// ChangeTimes: the ctime of each entry, which is local to this node.
//
// The tree stores only an mtime, which a rename or chmod keeps and a program can set back. Backup
// tools find such changes by the ctime. It is the time at which this node showed the entry's last
// change, or else the start of the daemon, which cannot know what changed before.
#pragma once

#include <algorithm>
#include <chrono>
#include <ctime>
#include <unordered_map>
#include <vector>

#include "cfs/core/replica/replica.h"
#include "cfs/core/tree/tree_view.h"

namespace cfs {

class ChangeTimes {
  public:
    using Time = std::chrono::sys_time<std::chrono::nanoseconds>;

    explicit ChangeTimes(Time started) : started_(started), latest_(started) {}

    // `changed` lists what may differ between the trees. Times grow even if the clock is set back.
    void record(Time now, const TreeView& before, const TreeView& after,
                const std::vector<Changed>& changed) {
        latest_ = std::max(now, latest_ + std::chrono::nanoseconds(1));
        const auto follow = [&](Inode inode, bool carried) {
            const EntryRef was = before.find(inode);
            const EntryRef is = after.find(inode);
            if (!is) {
                times_.erase(inode);
            } else if (carried || !was || was->digest != is->digest) {
                times_[inode] = latest_;
            }
        };
        for (const Changed& change : changed) {
            follow(change.inode, change.carried);
            // A directory in which a name came or went is not listed itself.
            const bool moved = change.parent_before != change.parent_after ||
                               change.name_before != change.name_after;
            if (moved && !change.name_before.empty()) {
                follow(change.parent_before, false);
            }
            if (moved && !change.name_after.empty()) {
                follow(change.parent_after, false);
            }
        }
    }

    // Of an entry of the newest tree.
    [[nodiscard]] timespec of(Inode inode) const {
        const auto found = times_.find(inode);
        return to_timespec(found == times_.end() ? started_ : found->second);
    }
    // Of the last call of record().
    [[nodiscard]] timespec latest() const { return to_timespec(latest_); }

  private:
    static timespec to_timespec(Time time) {
        const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
        return {seconds.time_since_epoch().count(), (time - seconds).count()};
    }

    Time started_;
    Time latest_;
    std::unordered_map<Inode, Time> times_;
};

}  // namespace cfs
