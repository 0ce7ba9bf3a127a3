#include "cfs/fuse/directory_requests.h"

#include <algorithm>
#include <cerrno>

#include "cfs/fuse/views.h"

namespace cfs {

namespace {

// Each takes its place by name, behind "." and "..". A removed directory has no entries.
void add_deferred(const std::vector<EntryRef>& files, std::vector<DirectoryEntry>& entries) {
    if (entries.empty()) {
        return;
    }
    for (const EntryRef& file : files) {
        auto at = std::ranges::lower_bound(entries.begin() + 2, entries.end(), file->name, {},
                                           &DirectoryEntry::name);
        at = at != entries.end() && at->name == file->name ? entries.erase(at) : at;
        entries.insert(at, {file->name, to_kernel(file->inode), S_IFREG});
    }
}

}  // namespace

std::vector<DirectoryEntry> list_directory(const TreeView& view, const Entry& directory) {
    std::vector<DirectoryEntry> entries{{".", to_kernel(directory.inode), S_IFDIR},
                                        {"..", to_kernel(directory.parent), S_IFDIR}};
    const bool root = directory.inode == kRootInode;
    view.visit_children(directory.inode, {}, [&](const EntryRef& entry) {
        const mode_t type = entry->is_directory() ? S_IFDIR : S_IFREG;
        if (!root || find_view(entry->name) == nullptr) {
            entries.push_back({entry->name, to_kernel(entry->inode), type});
        }
        return true;
    });
    if (root) {
        for (const ViewEntry& one : views()) {
            const mode_t type = one.link ? S_IFLNK : S_IFREG;
            entries.push_back({std::string(one.name), kernel_inode(one.kind), type});
        }
        std::sort(entries.begin() + 2, entries.end(),
                  [](const DirectoryEntry& a, const DirectoryEntry& b) { return a.name < b.name; });
    }
    return entries;
}

void DirectoryRequests::open(fuse_req_t request, Inode inode, fuse_file_info info) {
    if (!inodes_.view()->find(inode)) {
        fuse_reply_err(request, ENOENT);
        return;
    }
    info.fh = ++last_handle_;
    open_[info.fh].inode = inode;
    if (fuse_reply_open(request, &info) == -ENOENT) {
        release(info);  // the kernel did not take it
    }
}

void DirectoryRequests::read(fuse_req_t request, const fuse_file_info& info, std::size_t size,
                             std::uint64_t offset) {
    const auto found = open_.find(info.fh);
    if (found == open_.end()) {
        fuse_reply_err(request, EBADF);
        return;
    }
    std::vector<DirectoryEntry>& entries = found->second.entries;
    if (offset == 0) {
        // These first: one that is stored meanwhile is then in the tree.
        const std::vector<EntryRef> deferred = deferred_.children(found->second.inode);
        const ViewRef view = inodes_.view();
        const EntryRef directory = view->find(found->second.inode);
        entries = directory ? list_directory(*view, *directory) : std::vector<DirectoryEntry>{};
        add_deferred(deferred, entries);
        std::size_t bytes = entries.capacity() * sizeof(DirectoryEntry);
        for (const DirectoryEntry& entry : entries) {
            bytes += entry.name.size();
        }
        if (!budget_.charge(info.fh, fuse_req_ctx(request)->uid, bytes)) {
            entries = std::vector<DirectoryEntry>{};
            fuse_reply_err(request, EMFILE);
            return;
        }
    }
    std::vector<char> reply(size);
    std::size_t used = 0;
    for (std::uint64_t at = offset; at < entries.size(); ++at) {
        struct stat attributes {};
        attributes.st_ino = raw(entries[at].inode);
        attributes.st_mode = entries[at].type;
        const std::size_t wanted =
            fuse_add_direntry(request, reply.data() + used, size - used, entries[at].name.c_str(),
                              &attributes, static_cast<off_t>(at + 1));
        if (wanted > size - used) {
            break;
        }
        used += wanted;
    }
    fuse_reply_buf(request, reply.data(), used);
}

}  // namespace cfs
