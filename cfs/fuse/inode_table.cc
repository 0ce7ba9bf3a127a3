#include "cfs/fuse/inode_table.h"

#include <utility>

namespace cfs {

struct stat FoundInode::attributes(Ownership ownership) const {
    struct stat st = presence == Presence::kInTree
                         ? cfs::attributes(*view, *entry, ownership)
                         : removed_attributes(*entry, last_permissions, ownership);
    st.st_ctim = ctime;
    if (mtime) {
        st.st_atim = st.st_mtim = {static_cast<time_t>(*mtime), 0};
    }
    return st;
}

ViewRef InodeTable::view() const {
    const std::scoped_lock lock(mutex_);
    return view_;
}

FoundInode InodeTable::find(Inode inode) const {
    const std::scoped_lock lock(mutex_);
    return find_locked(inode);
}

FoundInode InodeTable::find_locked(Inode inode) const {
    if (EntryRef entry = view_->find(inode)) {
        return {.presence = Presence::kInTree,
                .entry = std::move(entry),
                .view = view_,
                .ctime = times_.of(inode),
                .mtime = directory_times_.of(inode)};
    }
    if (const auto open = open_.find(inode); open != open_.end()) {
        const OpenFile& file = open->second;
        return {file.presence, file.removed.entry, view_, file.removed.permissions,
                file.removed.ctime};
    }
    if (const RemovedFile* removed = removed_.find(inode)) {
        return {Presence::kRemoved, removed->entry, view_, removed->permissions, removed->ctime};
    }
    return {Presence::kStale, nullptr, view_};
}

std::string InodeTable::path_of(Inode inode) const {
    const std::scoped_lock lock(mutex_);
    const auto open = open_.find(inode);
    const bool removed = open != open_.end() && open->second.presence != Presence::kInTree;
    return removed ? open->second.removed.path : view_->path_of(inode);
}

// ---- open files ---------------------------------------------------------------------------------

FoundInode InodeTable::open(Inode inode, bool reads) {
    const std::scoped_lock lock(mutex_);
    FoundInode found = find_locked(inode);
    if (found.presence == Presence::kStale) {
        return found;
    }
    OpenFile& file = open_[inode];
    if (file.descriptors == 0 && found.presence == Presence::kRemoved) {
        file.presence = found.presence;
        file.removed = *removed_.find(inode);
    }
    file.descriptors += 1;
    file.readers += reads ? 1 : 0;
    return found;
}

void InodeTable::close(Inode inode, bool reads) {
    const std::scoped_lock lock(mutex_);
    close_locked(inode, reads);
}

void InodeTable::close_locked(Inode inode, bool reads) {
    const auto open = open_.find(inode);
    if (open == open_.end()) {
        return;
    }
    if (open->second.renumbered) {
        close_locked(*open->second.renumbered, reads);
    }
    open->second.readers -= reads ? 1 : 0;
    if (--open->second.descriptors == 0) {
        open_.erase(open);
    }
}

void InodeTable::set_writing(Inode inode, bool writing) {
    const std::scoped_lock lock(mutex_);
    if (const auto open = open_.find(inode); open != open_.end()) {
        open->second.writing = writing;
    }
}

void InodeTable::set_unlinked(Inode inode) {
    const std::scoped_lock lock(mutex_);
    const auto open = open_.find(inode);
    if (open != open_.end() && open->second.presence == Presence::kRemoved) {
        open->second.presence = Presence::kUnlinked;
    }
}

void InodeTable::change_unlinked(Inode inode,
                                 const std::function<Content(const Content&)>& change) {
    const std::scoped_lock lock(mutex_);
    const auto open = open_.find(inode);
    if (open != open_.end() && open->second.presence == Presence::kUnlinked) {
        EntryRef& entry = open->second.removed.entry;
        Entry changed = *entry;
        changed.content = change(entry->content);
        entry = sealed(std::move(changed));
    }
}

std::vector<Inode> InodeTable::open_inodes() const {
    const std::scoped_lock lock(mutex_);
    std::vector<Inode> all;
    all.reserve(open_.size());
    for (const auto& [inode, file] : open_) {
        all.push_back(inode);
    }
    return all;
}

// ---- deferred files -----------------------------------------------------------------------------

void InodeTable::open_deferred(Inode inode) {
    const std::scoped_lock lock(mutex_);
    open_[inode] = {.descriptors = 1, .presence = Presence::kStale};
}

void InodeTable::unlink_deferred(const EntryRef& file) {
    const std::scoped_lock lock(mutex_);
    if (const auto open = open_.find(file->inode); open != open_.end()) {
        open->second.presence = Presence::kUnlinked;
        open->second.removed = {file, permissions(*view_, *file, true)};
    }
}

void InodeTable::renumber(Inode deferred, Inode stored) {
    const std::scoped_lock lock(mutex_);
    if (const auto open = open_.find(deferred); open != open_.end() && view_->find(stored)) {
        open->second.renumbered = stored;
        open_[stored].descriptors += 1;
    }
}

Inode InodeTable::renumbered(Inode inode) const {
    const std::scoped_lock lock(mutex_);
    const auto open = open_.find(inode);
    return open == open_.end() ? inode : open->second.renumbered.value_or(inode);
}

// ---- a new tree ---------------------------------------------------------------------------------

std::vector<Notifier::Forget> InodeTable::publish(ViewRef view, const std::vector<Changed>& changed,
                                                  bool diverged) {
    std::vector<Notifier::Forget> forget;
    const std::scoped_lock lock(mutex_);
    for (const Changed& change : changed) {
        const EntryRef before = view_->find(change.inode);
        const EntryRef after = view->find(change.inode);
        if (change.inode != kRootInode && (before || after)) {
            follow(before, after, diverged);
            invalidate(before, after, forget);
        }
    }
    // Under the lock, so that the time is later than any stat that showed the old state. After
    // follow(), so that a file that is replaced while tar reads it keeps its ctime.
    times_.record(std::chrono::system_clock::now(), *view_, *view, changed);
    directory_times_.record(*view_, *view, changed);
    std::swap(view_, view);  // the old tree is freed after the lock is released
    return forget;
}

void InodeTable::follow(const EntryRef& before, const EntryRef& after, bool diverged) {
    const Entry& entry = before ? *before : *after;
    const auto open = open_.find(entry.inode);
    if (after && open != open_.end()) {
        // Perhaps again: its removal may have been in a history that was given up.
        open->second.presence = Presence::kInTree;
        open->second.removed = {};
    }
    if (after || entry.is_directory()) {
        return;
    }
    RemovedFile removed{diverged ? nullptr : before,
                        permissions(*view_, entry, true, files_->access_rules()),
                        view_->path_of(entry.inode), times_.of(entry.inode)};
    if (open != open_.end()) {
        open->second.presence = diverged ? Presence::kStale : Presence::kRemoved;
        open->second.removed = removed;
    }
    if (!diverged) {
        removed_.add(std::move(removed));
    }
}

// Every look at a path brings new attributes. So only what is reached through a descriptor needs
// to be dropped, or what was looked up and is about to be opened.
void InodeTable::invalidate(const EntryRef& before, const EntryRef& after,
                            std::vector<Notifier::Forget>& out) const {
    const auto add = [&](Inode inode, bool pages) {
        if (known_.contains(to_kernel(inode))) {
            out.push_back({to_kernel(inode), pages});
        }
    };
    const Entry& entry = before ? *before : *after;
    const bool moved =
        !before || !after || before->parent != after->parent || before->name != after->name;
    if (entry.is_directory()) {
        if (moved && before) {
            add(before->parent, false);  // its link count
        }
        if (moved && after) {
            add(after->parent, false);
        }
        return;
    }
    const auto open = open_.find(entry.inode);
    const bool is_open = open != open_.end();
    if (is_open && open->second.readers != 0) {
        add(entry.inode, true);
    } else if (is_open ? !open->second.writing : !moved) {
        add(entry.inode, false);
    }
}

}  // namespace cfs
