#include "cfs/fuse/kernel_calls.h"

#include <cerrno>
#include <fcntl.h>
#include <span>

#include "cfs/fuse/server.h"

namespace cfs {

namespace {

// Times are whole seconds.
constexpr unsigned kTimeGranularity = 1'000'000'000;

Server& server_of(fuse_req_t request) { return *static_cast<Server*>(fuse_req_userdata(request)); }

// Null for an inode of the tree.
const ViewEntry* virtual_file(fuse_ino_t inode) { return find_view(KernelInode{inode}); }
Inode in_tree(fuse_ino_t inode) { return from_kernel(KernelInode{inode}); }

void on_init(void* /*user*/, fuse_conn_info* connection) {
    // Names are not cached, so attributes that come with a listing would be asked for again anyway.
    connection->want &= ~static_cast<unsigned>(FUSE_CAP_READDIRPLUS | FUSE_CAP_WRITEBACK_CACHE);
    connection->time_gran = kTimeGranularity;
    connection->max_write = kOperationDataMax;  // the kernel splits a larger write(2)
}

void on_lookup(fuse_req_t request, fuse_ino_t parent, const char* name) {
    const Place place{KernelInode{parent}, name};
    server_of(request).context.files.note_lookup(static_cast<std::uint32_t>(thread_of(request)));
    if (const ViewEntry* file = place.parent == kKernelRoot ? find_view(place.name) : nullptr) {
        server_of(request).virtual_files.lookup(request, *file);
    } else {
        server_of(request).deferred.lookup(request, place);
    }
}

void on_forget(fuse_req_t request, fuse_ino_t inode, std::uint64_t answers) {
    server_of(request).inodes.known().forget(KernelInode{inode}, answers);
    fuse_reply_none(request);
}

void on_forget_many(fuse_req_t request, std::size_t count, fuse_forget_data* all) {
    for (const fuse_forget_data& one : std::span(all, count)) {
        server_of(request).inodes.known().forget(KernelInode{one.ino}, one.nlookup);
    }
    fuse_reply_none(request);
}

void on_getattr(fuse_req_t request, fuse_ino_t inode, fuse_file_info* info) {
    if (const ViewEntry* file = virtual_file(inode)) {
        server_of(request).virtual_files.get_attributes(request, *file, info);
    } else {
        server_of(request).deferred.get_attributes(request, in_tree(inode));
    }
}

void on_setattr(fuse_req_t request, fuse_ino_t inode, struct stat* wanted, int which,
                fuse_file_info* info) {
    if (const ViewEntry* file = virtual_file(inode)) {
        server_of(request).virtual_files.set_attributes(request, *file, {*wanted, which});
    } else {
        server_of(request).deferred.set_attributes(
            request, in_tree(inode), {*wanted, which, info != nullptr ? *info : fuse_file_info{}});
    }
}

void on_readlink(fuse_req_t request, fuse_ino_t inode) {
    const ViewEntry* file = virtual_file(inode);
    if (file != nullptr && file->link) {
        fuse_reply_readlink(request, server_of(request).virtual_files.text(file->kind).c_str());
    } else {
        fuse_reply_err(request, EINVAL);
    }
}

void on_mknod(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode,
              dev_t /*device*/) {
    server_of(request).names.make_node(request, {KernelInode{parent}, name}, mode);
}

void on_mkdir(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t /*mode*/) {
    server_of(request).names.make_directory(request, {KernelInode{parent}, name});
}

void on_unlink(fuse_req_t request, fuse_ino_t parent, const char* name) {
    server_of(request).deferred.unlink(request, {KernelInode{parent}, name});
}

void on_rmdir(fuse_req_t request, fuse_ino_t parent, const char* name) {
    server_of(request).deferred.remove_directory(request, {KernelInode{parent}, name});
}

void on_symlink(fuse_req_t request, const char* /*target*/, fuse_ino_t /*parent*/,
                const char* /*name*/) {
    fuse_reply_err(request, EPERM);
}

// NOLINTNEXTLINE(readability-function-size): the parameters are libfuse's
void on_rename(fuse_req_t request, fuse_ino_t parent, const char* name, fuse_ino_t new_parent,
               const char* new_name, unsigned flags) {
    server_of(request).deferred.rename(request, {KernelInode{parent}, name},
                                       {KernelInode{new_parent}, new_name}, flags);
}

void on_link(fuse_req_t request, fuse_ino_t /*inode*/, fuse_ino_t /*new_parent*/,
             const char* /*new_name*/) {
    fuse_reply_err(request, EPERM);
}

void on_open(fuse_req_t request, fuse_ino_t inode, fuse_file_info* info) {
    if (const ViewEntry* file = virtual_file(inode)) {
        server_of(request).virtual_files.open(request, *file, *info);
    } else if (server_of(request).names.withdraws_alias(request, KernelInode{inode})) {
        fuse_reply_err(request, ESTALE);  // the kernel looks the path up again
    } else {
        const bool changes = (info->flags & O_ACCMODE) != O_RDONLY;
        const AuthorId opener =
            changes ? server_of(request).submitter.identify(request, Truncate{in_tree(inode)})
                    : AuthorId::kNone;
        server_of(request).deferred.open(request, in_tree(inode), with_opener(*info, opener));
    }
}

void on_create(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t /*mode*/,
               fuse_file_info* info) {
    const AuthorId opener =
        server_of(request).submitter.identify(request, Create{in_tree(parent), name});
    server_of(request).deferred.create(request, {KernelInode{parent}, name},
                                       with_opener(*info, opener));
}

void on_read(fuse_req_t request, fuse_ino_t inode, std::size_t size, off_t offset,
             fuse_file_info* info) {
    const auto from = static_cast<std::uint64_t>(offset);
    if (virtual_file(inode) != nullptr) {
        server_of(request).virtual_files.read(request, *info, size, from);
    } else {
        server_of(request).files.read(request, in_tree(inode), size, from);
    }
}

// NOLINTNEXTLINE(readability-function-size): the parameters are libfuse's
void on_write(fuse_req_t request, fuse_ino_t inode, const char* data, std::size_t size,
              off_t offset, fuse_file_info* info) {
    const auto from = static_cast<std::uint64_t>(offset);
    if (const ViewEntry* file = virtual_file(inode)) {
        server_of(request).virtual_files.write(request, *file, {data, size}, from);
    } else {
        // These are the flags that the descriptor has now: fcntl(2) can change them.
        server_of(request).deferred.write(request, in_tree(inode),
                                          {from, std::as_bytes(std::span(data, size))}, *info);
    }
}

void on_fsync(fuse_req_t request, fuse_ino_t inode, int /*data_only*/, fuse_file_info* info) {
    if (virtual_file(inode) != nullptr) {
        fuse_reply_err(request, 0);
    } else {
        server_of(request).deferred.sync(request, in_tree(inode), *info);
    }
}

void on_flush(fuse_req_t request, fuse_ino_t inode, fuse_file_info* info) {
    if (virtual_file(inode) != nullptr) {
        fuse_reply_err(request, 0);
    } else {
        server_of(request).files.flush(request, in_tree(inode), *info);
    }
}

void on_release(fuse_req_t request, fuse_ino_t inode, fuse_file_info* info) {
    if (virtual_file(inode) != nullptr) {
        server_of(request).virtual_files.release(*info);
    } else {
        server_of(request).files.release(in_tree(inode), *info);
    }
    fuse_reply_err(request, 0);
}

void on_opendir(fuse_req_t request, fuse_ino_t inode, fuse_file_info* info) {
    server_of(request).directories.open(request, in_tree(inode), *info);
}

void on_readdir(fuse_req_t request, fuse_ino_t /*inode*/, std::size_t size, off_t offset,
                fuse_file_info* info) {
    server_of(request).directories.read(request, *info, size, static_cast<std::uint64_t>(offset));
}

void on_releasedir(fuse_req_t request, fuse_ino_t /*inode*/, fuse_file_info* info) {
    server_of(request).directories.release(*info);
    fuse_reply_err(request, 0);
}

void on_statfs(fuse_req_t request, fuse_ino_t /*inode*/) {
    server_of(request).attributes.statistics(request);
}

// What is not in here the kernel does alone (locks, seeking), or refuses as it should (extended
// attributes: ENOTSUP).
fuse_lowlevel_ops make_calls() {
    fuse_lowlevel_ops calls{};
    calls.init = on_init;
    calls.lookup = on_lookup;
    calls.forget = on_forget;
    calls.forget_multi = on_forget_many;
    calls.getattr = on_getattr;
    calls.setattr = on_setattr;
    calls.readlink = on_readlink;
    calls.mknod = on_mknod;
    calls.mkdir = on_mkdir;
    calls.unlink = on_unlink;
    calls.rmdir = on_rmdir;
    calls.symlink = on_symlink;
    calls.rename = on_rename;
    calls.link = on_link;
    calls.open = on_open;
    calls.create = on_create;
    calls.read = on_read;
    calls.write = on_write;
    calls.fsync = on_fsync;
    calls.flush = on_flush;
    calls.release = on_release;
    calls.opendir = on_opendir;
    calls.readdir = on_readdir;
    calls.releasedir = on_releasedir;
    calls.statfs = on_statfs;
    return calls;
}

}  // namespace

const fuse_lowlevel_ops& kernel_calls() {
    static const fuse_lowlevel_ops calls = make_calls();
    return calls;
}

}  // namespace cfs
