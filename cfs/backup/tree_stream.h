// A snapshot of the tree as a stream of bytes, which cfsd sends to pvecm in pages.
//
// Little-endian: format 1 (value 1) and the tree's digest 32. Then, for each entry: inode 8, parent
// 8, version 8, writer 4, mtime 8, directory 1, owner only 1, name (length 2, bytes), size 8,
// bytes.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/core/tree/state.h"

namespace cfs {

class TreeStream {
  public:
    explicit TreeStream(std::shared_ptr<const TreeView> tree);

    // The next `size` bytes, or fewer at the end.
    [[nodiscard]] std::string read(std::size_t size);
    [[nodiscard]] bool at_end() const noexcept { return !next_ && taken_ == pending_.size(); }

  private:
    void refill(std::size_t size);

    std::shared_ptr<const TreeView> tree_;
    std::optional<Inode> next_{kRootInode};  // the first entry that is not encoded yet
    std::vector<std::byte> pending_;
    std::size_t taken_ = 0;  // of pending_
};

// The tree of a whole stream. Absent if it is invalid, or does not match its digest.
[[nodiscard]] std::optional<State> decode_tree_stream(std::string_view stream);

[[nodiscard]] Content content_of_bytes(Bytes bytes);
[[nodiscard]] std::string hex_of(const Digest& digest);

}  // namespace cfs
