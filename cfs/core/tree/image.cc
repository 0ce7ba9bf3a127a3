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

bool moved(const TreeChange& change) {
    return change.before && change.after &&
           (change.before->parent != change.after->parent ||
            change.before->name != change.after->name);
}

// What the tail took along when it renamed directories: entries whose own version may be old.
std::set<Inode> carried_by(const std::vector<Record>& tail, const TreeView& old,
                           const AdoptedEntries& adopted) {
    const std::size_t rename = Change{Rename{}}.index() + 1;
    std::set<Inode> carried;
    for (const Record& record : tail) {
        const Inode inode = record.outcome.inode;
        if (record.kind == rename && record.outcome.error == Errno::kOk &&
            adopted.contains(inode) && !carried.contains(inode)) {
            old.visit_below(inode, [&](const EntryRef& entry) { carried.insert(entry->inode); });
        }
    }
    return carried;
}

// The same for renames that the history has forgotten: any directory that changed after `version`,
// and is elsewhere or gone in the adopted tree, may have been renamed.
void add_maybe_carried(const TreeView& old, const std::vector<TreeChange>& changes,
                       std::uint64_t version, std::set<Inode>& carried) {
    for (const TreeChange& change : changes) {
        if (change.before && change.before->version > version && (!change.after || moved(change))) {
            old.visit_below(change.inode,
                            [&](const EntryRef& entry) { carried.insert(entry->inode); });
        }
    }
}

// Saves it under the path that the tail gave it, and notes that it left the other one.
void save_carried(const TreeView& old, const AdoptedEntries& adopted, Inode inode, Aside& aside) {
    aside.entries.push_back({old.path_of(inode), old.find(inode)});
    std::string path = adopted_path(old, adopted, inode);
    if (!path.empty() && !old.resolve(path)) {
        aside.entries.push_back({std::move(path), nullptr});
    }
}

}  // namespace

Aside make_aside(const TreeView& old, const History& history,
                 const std::vector<TreeChange>& changes, std::uint64_t common,
                 std::uint64_t version) {
    Aside aside;
    std::set<Inode> known;  // the files that this history has worked on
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
    std::set<Inode> carried = carried_by(aside.tail, old, adopted);
    if (!aside.tail.empty() && aside.tail.front().position.index > common + 1) {
        add_maybe_carried(old, changes, version, carried);
    }
    for (const Inode inode : carried) {
        save_carried(old, adopted, inode, aside);
    }
    for (const TreeChange& change : changes) {
        if (change.inode == kRootInode || carried.contains(change.inode)) {
            continue;
        }
        if (change.before && change.before->version > version) {
            aside.entries.push_back({old.path_of(change.inode), change.before});
        }
        if (!change.after || (change.before && !moved(change))) {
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
