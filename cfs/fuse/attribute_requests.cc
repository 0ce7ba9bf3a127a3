#include "cfs/fuse/attribute_requests.h"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace cfs {

namespace {

// A directory in priv/lock.
bool is_lock(const TreeView& view, const Entry& entry) {
    return entry.is_directory() && entry.inode != kRootInode &&
           view.path_of(entry.parent) == "/priv/lock";
}

Change time_change(const FoundInode& found, const WantedAttributes& wanted) {
    const Entry& entry = *found.entry;
    const std::uint64_t time = wanted.has(FUSE_SET_ATTR_MTIME_NOW)
                                   ? wall_clock()
                                   : static_cast<std::uint64_t>(wanted.values.st_mtim.tv_sec);
    if (time == 0 && is_lock(*found.view, entry)) {
        return RequestUnlock{entry.inode, entry.version};
    }
    return SetTime{entry.inode, time};
}

bool sets_own_time(const WantedAttributes& wanted) {
    return wanted.sets_time() && !wanted.has(FUSE_SET_ATTR_MTIME_NOW);
}

std::vector<Change> changes_for(const FoundInode& found, const WantedAttributes& wanted) {
    const Entry& entry = *found.entry;
    std::vector<Change> changes;
    if (wanted.has(FUSE_SET_ATTR_MODE)) {
        const bool owner_only = owner_only_after_chmod(*found.view, entry, wanted.values.st_mode);
        if (owner_only != entry.owner_only) {
            changes.emplace_back(SetOwnerOnly{entry.inode, owner_only});
        }
    }
    if (wanted.sets_size()) {
        const auto size = static_cast<std::uint64_t>(wanted.values.st_size);
        changes.emplace_back(Truncate{entry.inode, size});
    }
    // Truncating sets the time to now by itself. The root shows no time, but tar and rsync set one.
    const bool sets_time = wanted.sets_size() ? sets_own_time(wanted) : wanted.sets_time();
    if (sets_time && entry.inode != kRootInode) {
        changes.push_back(time_change(found, wanted));
    }
    return changes;
}

}  // namespace

void AttributeRequests::get(fuse_req_t request, Inode inode) {
    const FoundInode found = context_.inodes.find(inode);
    if (!found.entry) {
        fuse_reply_err(request, ESTALE);  // the kernel looks the path up again
        return;
    }
    const struct stat attributes = found.attributes(context_.ownership());
    fuse_reply_attr(request, &attributes, kAttributeSeconds);
}

// chown succeeds and changes nothing. The kernel has checked that the caller may ask.
void AttributeRequests::set(fuse_req_t request, Inode inode, const WantedAttributes& wanted) {
    const FoundInode found = context_.inodes.find(inode);
    // Another file may have the name of a removed one now.
    const bool changes = wanted.sets_size() || wanted.sets_time() || wanted.has(FUSE_SET_ATTR_MODE);
    if (!found.entry || (changes && found.presence == Presence::kRemoved)) {
        fuse_reply_err(request, ESTALE);
    } else if (found.presence == Presence::kInTree) {
        set_in_tree(request, found, wanted);
    } else if (wanted.sets_size()) {
        resize_unlinked(request, found, static_cast<std::uint64_t>(wanted.values.st_size));
    } else {
        get(request, inode);
    }
}

void AttributeRequests::set_in_tree(fuse_req_t request, const FoundInode& found,
                                    const WantedAttributes& wanted) {
    if ((wanted.sets_size() || wanted.sets_time()) && context_.is_read_only(found.entry)) {
        fuse_reply_err(request, EACCES);
        return;
    }
    if (sets_own_time(wanted) && wanted.values.st_mtim.tv_sec < 0) {
        fuse_reply_err(request, EINVAL);
        return;
    }
    if (wanted.has(FUSE_SET_ATTR_MODE) && (wanted.values.st_mode & S_IRGRP) != 0) {
        context_.closed_names.on_opened(*found.view, found.entry->inode);
    }
    std::vector<Change> changes = changes_for(found, wanted);
    if (changes.empty()) {
        get(request, found.entry->inode);
    } else {
        const AuthorId author = context_.submitter.identify(request, changes.front());
        const auto* const cut = std::get_if<Truncate>(&changes.front());
        const bool empties = cut != nullptr && cut->size == 0;
        submit_all(context_.submitter.pending().add(request, author), std::move(changes),
                   empties ? context_.saves.on_truncate(wanted.file) : 0);
    }
}

// One after the other, as far as they succeed. `save` is that of the first.
void AttributeRequests::submit_all(Ticket ticket, std::vector<Change> changes, std::uint64_t save) {
    Change first = std::move(changes.front());
    changes.erase(changes.begin());
    const auto next = [this, rest = std::move(changes)](Ticket waiting, Inode inode) {
        const auto reply = [&](fuse_req_t request) { get(request, inode); };
        if (rest.empty()) {
            context_.submitter.pending().answer(waiting, reply);
        } else {
            submit_all(waiting, rest);
        }
    };
    context_.submitter.submit(ticket, std::move(first), {.succeeded = next, .save = save});
}

void AttributeRequests::resize_unlinked(fuse_req_t request, const FoundInode& found,
                                        std::uint64_t size) {
    if (size > std::max(found.view->limits().file_bytes_max, found.entry->content.size())) {
        fuse_reply_err(request, EFBIG);
        return;
    }
    context_.inodes.change_unlinked(
        found.entry->inode, [size](const Content& content) { return content.resized(size); });
    get(request, found.entry->inode);
}

void AttributeRequests::statistics(fuse_req_t request) {
    const struct statvfs used = cfs::statistics(*context_.inodes.view());
    fuse_reply_statfs(request, &used);
}

}  // namespace cfs
