// Requests about the names of the tree: looking them up, making, removing and renaming them.
#pragma once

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

  private:
    [[nodiscard]] bool reply_entry(fuse_req_t request, Inode inode);
    void make(fuse_req_t request, Change change);
    void remove(fuse_req_t request, Place place, Change change);

    RequestContext context_;
};

}  // namespace cfs
