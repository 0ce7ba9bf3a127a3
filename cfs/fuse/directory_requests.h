// Requests that list directories. For the mount's loop only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cfs/fuse/attributes.h"
#include "cfs/fuse/deferred_requests.h"
#include "cfs/fuse/handle_budget.h"
#include "cfs/fuse/inode_table.h"
#include "cfs/fuse/low_level.h"

namespace cfs {

struct DirectoryEntry {
    std::string name{};
    KernelInode inode{};
    mode_t type = S_IFREG;
};

// In order of name, "." and ".." first. In the root with the virtual files, which hide what the
// tree has under their names.
[[nodiscard]] std::vector<DirectoryEntry> list_directory(const TreeView& view,
                                                         const Entry& directory);

class DirectoryRequests {
  public:
    DirectoryRequests(const InodeTable& inodes, const DeferredRequests& deferred)
        : inodes_(inodes), deferred_(deferred) {}

    void open(fuse_req_t request, Inode inode, fuse_file_info info);
    void read(fuse_req_t request, const fuse_file_info& info, std::size_t size,
              std::uint64_t offset);
    void release(const fuse_file_info& info) {
        open_.erase(info.fh);
        budget_.release(info.fh);
    }

  private:
    // The listing is made when it is read from its start, and stays: offsets are places in it.
    struct OpenDirectory {
        Inode inode{};
        std::vector<DirectoryEntry> entries{};
    };

    const InodeTable& inodes_;
    const DeferredRequests& deferred_;
    std::map<std::uint64_t, OpenDirectory> open_;  // by handle
    HandleBudget budget_;
    std::uint64_t last_handle_ = 0;
};

}  // namespace cfs
