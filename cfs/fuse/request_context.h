// What the handlers of the kernel's requests share.
#pragma once

#include <string_view>
#include <sys/types.h>

#include "cfs/fuse/attributes.h"
#include "cfs/fuse/files.h"
#include "cfs/fuse/inode_table.h"
#include "cfs/fuse/low_level.h"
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

struct RequestContext {
    Files& files;
    InodeTable& inodes;
    Submitter& submitter;
    gid_t group = 0;  // of everything
    uid_t user = 0;   // likewise

    [[nodiscard]] Ownership ownership() const {
        return {group, files.writable(), files.access_rules(), user};
    }

    [[nodiscard]] fuse_entry_param entry_reply(const FoundInode& found) const {
        fuse_entry_param entry{};
        entry.ino = raw(to_kernel(found.entry->inode));
        entry.attr = found.attributes(ownership());
        entry.attr_timeout = kAttributeSeconds;
        return entry;
    }
};

}  // namespace cfs
