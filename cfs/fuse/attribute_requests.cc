#include "cfs/fuse/attribute_requests.h"

#include <algorithm>
#include <cerrno>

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

void AttributeRequests::set(fuse_req_t request, Inode inode, const WantedAttributes& wanted) {
    const FoundInode found = context_.inodes.find(inode);
    const bool in_tree = found.presence == Presence::kInTree;
    const bool changes = wanted.sets_size() || wanted.sets_time();
    const bool other_mode = in_tree && wanted.has(FUSE_SET_ATTR_MODE) &&
                            !mode_allowed(*found.view, *found.entry, wanted.values.st_mode);
    if (!found.entry || (changes && found.presence == Presence::kRemoved)) {
        fuse_reply_err(request, ESTALE);
    } else if (other_mode || !wanted.keeps_owner(context_.group)) {
        fuse_reply_err(request, EPERM);
    } else if (in_tree && changes) {
        set_in_tree(request, found, wanted);
    } else if (wanted.sets_size()) {
        resize_unlinked(request, found, static_cast<std::uint64_t>(wanted.values.st_size));
    } else {
        get(request, inode);
    }
}

void AttributeRequests::set_in_tree(fuse_req_t request, const FoundInode& found,
                                    const WantedAttributes& wanted) {
    const bool own_time = wanted.sets_time() && !wanted.has(FUSE_SET_ATTR_MTIME_NOW);
    if (own_time && wanted.values.st_mtim.tv_sec < 0) {
        fuse_reply_err(request, EINVAL);
        return;
    }
    const auto answer = [this](Ticket ticket, Inode inode) {
        context_.submitter.pending().answer(ticket,
                                            [&](fuse_req_t waiting) { get(waiting, inode); });
    };
    const Change set_time = time_change(found, wanted);
    if (!wanted.sets_size()) {
        context_.submitter.submit(request, set_time, {answer});
        return;
    }
    // Truncating sets the time to now by itself.
    const auto truncated = [this, own_time, set_time, answer](Ticket ticket, Inode inode) {
        if (own_time) {
            context_.submitter.submit(ticket, set_time, {answer});
        } else {
            answer(ticket, inode);
        }
    };
    const auto size = static_cast<std::uint64_t>(wanted.values.st_size);
    context_.submitter.submit(request, Truncate{found.entry->inode, size}, {truncated});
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
