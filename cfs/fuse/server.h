// The filesystem as the kernel asks for it: the handlers of its requests, and what they share. A
// request is answered from the tree that was published last, or when its change is acknowledged.
//
// Requests come in one thread (Mount's loop), which never waits: a change that takes long holds up
// nothing but its own caller. Answers are given in any thread. files.md says what the kernel
// may cache.
#pragma once

#include "cfs/fuse/attribute_requests.h"
#include "cfs/fuse/deferred_requests.h"
#include "cfs/fuse/directory_requests.h"
#include "cfs/fuse/file_requests.h"
#include "cfs/fuse/files.h"
#include "cfs/fuse/inode_table.h"
#include "cfs/fuse/mount.h"
#include "cfs/fuse/name_requests.h"
#include "cfs/fuse/submitter.h"
#include "cfs/fuse/virtual_files.h"

namespace cfs {

struct Server {
    Server(Files& daemon, const MountOptions& options)
        : inodes(daemon),
          submitter(daemon, inodes, options.on_failed),
          closed_names(daemon),
          context{daemon, inodes, submitter, closed_names, saves, options.group, options.user},
          virtual_files(context, options.started) {}

    InodeTable inodes;
    Submitter submitter;
    ClosedNames closed_names;
    OpenSaves saves;
    RequestContext context;

    VirtualFiles virtual_files;
    NameRequests names{context};
    FileRequests files{context};
    AttributeRequests attributes{context};
    DeferredRequests deferred{context, {names, files, attributes}};
    DirectoryRequests directories{inodes, deferred};
};

}  // namespace cfs
