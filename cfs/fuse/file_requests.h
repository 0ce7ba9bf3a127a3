// Requests about the content of files. A write is answered when the cluster has acknowledged it.
// Nothing is buffered, so close(2) and fsync(2) only wait for the disks after a save
// (open_saves.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "cfs/fuse/request_context.h"

namespace cfs {

class FileRequests {
  public:
    explicit FileRequests(RequestContext context) : context_(context) {}

    void create(fuse_req_t request, Place place, const fuse_file_info& wanted);
    // For a file that is counted as known and as open.
    void reply_create(fuse_req_t request, const fuse_entry_param& entry,
                      const fuse_file_info& info);
    void open(fuse_req_t request, Inode inode, const fuse_file_info& wanted);
    void read(fuse_req_t request, Inode inode, std::size_t size, std::uint64_t offset);
    // With O_APPEND the offset is only the kernel's guess, and ignored.
    void write(fuse_req_t request, Inode inode, Range range, const fuse_file_info& info);
    void sync(fuse_req_t request, Inode inode, const fuse_file_info& info);
    // One of the open file's descriptors is closed.
    void flush(fuse_req_t request, Inode inode, const fuse_file_info& info);
    void release(Inode inode, const fuse_file_info& info);

  private:
    // Whether a change would have to wait for quorum, and O_NONBLOCK forbids that.
    [[nodiscard]] bool would_block(const fuse_file_info& info) const;
    // `answer` follows when the file has been emptied.
    [[nodiscard]] Submitter::Then emptying(const fuse_file_info& info,
                                           std::function<void(Ticket, Inode)> answer);
    void answer_create(Ticket ticket, Inode inode, const fuse_file_info& info);
    void reply_open(fuse_req_t request, Inode inode, const fuse_file_info& info);
    void write_through(fuse_req_t request, Inode inode, Range range, const fuse_file_info& info);

    RequestContext context_;
};

}  // namespace cfs
