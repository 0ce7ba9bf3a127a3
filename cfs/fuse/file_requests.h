// Requests about the content of files. A write is answered when the cluster has acknowledged it;
// nothing is buffered, so there is nothing for close(2) or fsync(2) to store.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cfs/fuse/request_context.h"

namespace cfs {

class FileRequests {
  public:
    explicit FileRequests(RequestContext context) : context_(context) {}

    void create(fuse_req_t request, Place place, const fuse_file_info& info);
    // For a file that is counted as known and as open.
    void reply_create(fuse_req_t request, const fuse_entry_param& entry,
                      const fuse_file_info& info);
    void open(fuse_req_t request, Inode inode, const fuse_file_info& info);
    void read(fuse_req_t request, Inode inode, std::size_t size, std::uint64_t offset);
    // With O_APPEND the offset is only the kernel's guess, and ignored.
    void write(fuse_req_t request, Inode inode, Range range, const fuse_file_info& info);
    void sync(fuse_req_t request, Inode inode);
    void release(Inode inode, const fuse_file_info& info);

  private:
    // Whether a change would have to wait for quorum, and O_NONBLOCK forbids that.
    [[nodiscard]] bool would_block(const fuse_file_info& info) const;
    void answer_create(Ticket ticket, Inode inode, const fuse_file_info& info);
    void reply_open(fuse_req_t request, Inode inode, const fuse_file_info& info);
    void write_through(fuse_req_t request, Inode inode, Range range, const fuse_file_info& info);

    RequestContext context_;
};

}  // namespace cfs
