// What the handlers of the kernel's requests share.
#pragma once

#include <string_view>
#include <sys/types.h>
#include <utility>

#include "cfs/fuse/attributes.h"
#include "cfs/fuse/closed_names.h"
#include "cfs/fuse/files.h"
#include "cfs/fuse/inode_table.h"
#include "cfs/fuse/low_level.h"
#include "cfs/fuse/open_saves.h"
#include "cfs/fuse/submitter.h"

namespace cfs {

// How long the kernel may cache attributes. Names are not cached, and every lookup brings new
// attributes, so this mostly spares a second request within one system call.
inline constexpr double kAttributeSeconds = 0.02;

// A name in a directory.
struct Place {
    KernelInode parent{};
    std::string_view name{};
};

// The thread that has made the system call.
[[nodiscard]] inline pid_t thread_of(fuse_req_t request) { return fuse_req_ctx(request)->pid; }

// open_saves.h has the layout of a handle.
[[nodiscard]] inline fuse_file_info with_opener(fuse_file_info info, AuthorId opener) {
    info.fh = static_cast<std::uint64_t>(opener) << (kHandleNumberBits + 1U);
    return info;
}
[[nodiscard]] inline AuthorId opener_of(const fuse_file_info& info) {
    return AuthorId{info.fh >> (kHandleNumberBits + 1U)};
}

struct RequestContext {
    Files& files;
    InodeTable& inodes;
    Submitter& submitter;
    ClosedNames& closed_names;
    OpenSaves& saves;
    gid_t group = 0;  // of everything
    uid_t user = 0;   // likewise

    [[nodiscard]] Ownership ownership() const {
        return {group, files.writable(), files.access_rules(), user, protects_id()};
    }

    [[nodiscard]] bool protects_id() const { return files.id_protection() != IdProtection::kNone; }
    // Whether it is the place of the cluster's id, which no program may create.
    [[nodiscard]] bool is_reserved(Place place) const {
        return is_cluster_id(from_kernel(place.parent), place.name) && protects_id();
    }
    // Whether it is the file with that id, which no program may change.
    [[nodiscard]] bool is_read_only(const EntryRef& file) const {
        return file && !file->is_directory() && is_reserved({to_kernel(file->parent), file->name});
    }
    // Whether `file`, which may be null, may leave its place.
    [[nodiscard]] bool is_removable(const EntryRef& file) const {
        return !is_read_only(file) || files.id_protection() == IdProtection::kRemovable;
    }

    [[nodiscard]] fuse_entry_param entry_reply(const FoundInode& found) const {
        fuse_entry_param entry{};
        entry.ino = raw(to_kernel(found.entry->inode));
        entry.attr = found.attributes(ownership());
        entry.attr_timeout = kAttributeSeconds;
        return entry;
    }

    [[nodiscard]] bool closes_new(fuse_req_t request, Place place) const {
        return closed_names.closes_new(thread_of(request), *inodes.view(),
                                       from_kernel(place.parent), place.name);
    }

    // What follows the creation of a file: `then`, after closing the file if ClosedNames wants
    // that.
    [[nodiscard]] Submitter::Then after_create(fuse_req_t request, Place place,
                                               Submitter::Then then) const {
        if (!closes_new(request, place)) {
            return then;
        }
        const auto close = [to = &submitter, then](Ticket ticket, Inode inode) {
            to->submit(ticket, SetOwnerOnly{inode, true}, then);
        };
        return {.succeeded = close, .save = then.save};
    }
};

}  // namespace cfs
