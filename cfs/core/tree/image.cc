#include "cfs/core/tree/image.h"

#include <map>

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

}  // namespace

Aside make_aside(const TreeView& old, const History& history,
                 const std::vector<TreeChange>& changes, std::uint64_t common) {
    Aside aside;
    std::uint64_t version = 0;  // of the tree after the last common operation
    for (const Record& record : history.records()) {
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
        // The adopted state has it as it was, and the tail removed it or renamed it.
        if (change.after && change.after->version <= version) {
            std::string path = adopted_path(old, adopted, change.inode);
            if (!old.resolve(path)) {
                aside.entries.push_back({std::move(path), nullptr});
            }
        }
    }
    return aside;
}

}  // namespace cfs
