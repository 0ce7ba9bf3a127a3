#include "cfs/core/tree/image.h"

#include <algorithm>
#include <map>
#include <set>

namespace cfs {

namespace {

using AdoptedEntries = std::map<Inode, EntryRef>;  // those that differ from the old tree

std::string adopted_path(const TreeView& old, const AdoptedEntries& adopted, Inode inode) {
    std::string path;
    while (inode != kRootInode) {
        const auto changed = adopted.find(inode);
        const EntryRef entry = changed != adopted.end() ? changed->second : old.find(inode);
        if (!entry) {
            break;
        }
        path.insert(0, "/" + entry->name);
        inode = entry->parent;
    }
    return path;
}

bool renames_from(const std::vector<Record>& tail, Inode inode, const std::string& path) {
    return std::ranges::any_of(tail, [&](const Record& record) {
        return record.outcome.inode == inode && record.subject.starts_with(path + " -> ");
    });
}

}  // namespace

Aside make_aside(const TreeView& old, const History& history,
                 const std::vector<TreeChange>& changes, std::uint64_t common) {
    Aside aside;
    std::uint64_t version = 0;  // of the tree after the last common operation
    std::set<Inode> known;      // the files that this history has worked on
    for (const Record& record : history.records()) {
        known.insert(record.outcome.inode);
        if (record.position.index > common) {
            aside.tail.push_back(record);
        } else if (record.position.index == common) {
            version = record.outcome.version;
        }
    }
    AdoptedEntries adopted;
    for (const TreeChange& change : changes) {
        adopted[change.inode] = change.after;
    }
    for (const TreeChange& change : changes) {
        if (change.inode == kRootInode) {
            continue;
        }
        if (change.before && change.before->version > version) {
            aside.entries.push_back({old.path_of(change.inode), change.before});
        }
        if (!change.after) {
            continue;
        }
        // The tail removed or renamed it. The adopted state has it as it was, or has changed it.
        std::string path = adopted_path(old, adopted, change.inode);
        const bool both_had_it = !change.after->is_directory() && known.contains(change.inode) &&
                                 (!change.before || renames_from(aside.tail, change.inode, path));
        if ((change.after->version <= version || both_had_it) && !old.resolve(path)) {
            aside.entries.push_back({std::move(path), nullptr});
        }
    }
    return aside;
}

}  // namespace cfs
