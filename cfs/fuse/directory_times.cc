#include "cfs/fuse/directory_times.h"

#include <map>

#include "cfs/fuse/temporary_name.h"

namespace cfs {

namespace {

// NAME.tmp.PID. Such a file reaches the tree if its rename is late, or if it cannot be deferred.
bool is_temporary_file(const Entry& entry) {
    return !entry.is_directory() && target_of_temporary(entry.name);
}

// Each directory in which an entry has come or gone, and whether it still has the same names.
std::map<Inode, bool> touched_directories(const TreeView& before, const TreeView& after,
                                          const std::vector<Changed>& changed) {
    std::map<Inode, bool> touched;
    const auto note = [&](const EntryRef& entry) {
        if (entry) {
            bool& same_names = touched.try_emplace(entry->parent, true).first->second;
            const bool replaced = !entry->is_directory() &&
                                  before.child(entry->parent, entry->name) &&
                                  after.child(entry->parent, entry->name);
            same_names = same_names && (replaced || is_temporary_file(*entry));
        }
    };
    for (const Changed& change : changed) {
        if (change.parent_before != change.parent_after ||
            change.name_before != change.name_after) {
            note(change.before);
            note(change.after);
        }
    }
    return touched;
}

}  // namespace

void DirectoryTimes::record(const TreeView& before, const TreeView& after,
                            const std::vector<Changed>& changed) {
    const std::map<Inode, bool> touched = touched_directories(before, after, changed);
    for (const auto& [inode, same_names] : touched) {
        const EntryRef directory = before.find(inode);
        if (same_names && directory && inode != kRootInode) {  // the root shows no time
            kept_.try_emplace(inode, directory->mtime);
        } else {
            kept_.erase(inode);
        }
    }
    for (const Changed& change : changed) {
        // A state transfer names no cause, so a new time that no entry explains must have been set.
        if (!change.before || !change.after || change.cause.kind == Change{SetTime{}}.index() ||
            (change.before->mtime != change.after->mtime && !touched.contains(change.inode))) {
            kept_.erase(change.inode);
        }
    }
}

std::optional<std::uint64_t> DirectoryTimes::of(Inode inode) const {
    const auto found = kept_.find(inode);
    return found == kept_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace cfs
