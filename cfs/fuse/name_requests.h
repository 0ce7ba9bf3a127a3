// Requests about the names of the tree: looking them up, making, removing and renaming them.
#pragma once

#include "cfs/fuse/recent_lookups.h"
#include "cfs/fuse/request_context.h"

namespace cfs {

class NameRequests {
  public:
    explicit NameRequests(RequestContext context) : context_(context) {}

    void lookup(fuse_req_t request, Place place);
    void make_node(fuse_req_t request, Place place, mode_t mode);
    void make_directory(fuse_req_t request, Place place);
    void unlink(fuse_req_t request, Place place);
    void remove_directory(fuse_req_t request, Place place);
    void rename(fuse_req_t request, Place from, Place to, unsigned flags);
    // As in RecentLookups, for a request to open a file.
    [[nodiscard]] bool withdraws_alias(fuse_req_t request, KernelInode number) {
        return lookups_.withdraws_alias(thread_of(request), number);
    }

  private:
    [[nodiscard]] bool reply_entry(fuse_req_t request, KernelInode number);
    [[nodiscard]] Submitter::Then answer_made();
    [[nodiscard]] Submitter::Then answer_removed(EntryRef file);
    void remove(fuse_req_t request, Place place, Change change);
    void move(fuse_req_t request, const TreeView& view, const Move& change);

    RequestContext context_;
    RecentLookups lookups_;
};

}  // namespace cfs
