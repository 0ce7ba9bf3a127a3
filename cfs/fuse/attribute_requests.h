// Requests about attributes: stat, chmod, chown, truncate, utimens and statfs.
#pragma once

#include <sys/stat.h>
#include <vector>

#include "cfs/fuse/request_context.h"

namespace cfs {

// What a setattr request asks for.
struct WantedAttributes {
    struct stat values {};
    int which = 0;          // FUSE_SET_ATTR_*
    fuse_file_info file{};  // of ftruncate(2)

    [[nodiscard]] bool has(int flags) const noexcept { return (which & flags) != 0; }
    [[nodiscard]] bool sets_size() const noexcept { return has(FUSE_SET_ATTR_SIZE); }
    [[nodiscard]] bool sets_time() const noexcept {
        return has(FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW);
    }
};

class AttributeRequests {
  public:
    explicit AttributeRequests(RequestContext context) : context_(context) {}

    void get(fuse_req_t request, Inode inode);
    void set(fuse_req_t request, Inode inode, const WantedAttributes& wanted);
    void statistics(fuse_req_t request);

  private:
    void set_in_tree(fuse_req_t request, const FoundInode& found, const WantedAttributes& wanted);
    void submit_all(Ticket ticket, std::vector<Change> changes, std::uint64_t save = 0);
    void resize_unlinked(fuse_req_t request, const FoundInode& found, std::uint64_t size);

    RequestContext context_;
};

}  // namespace cfs
