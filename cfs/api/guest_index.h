// GuestIndex: the guests of a tree, ascending by id.
//
// Listing 10,000 guests takes milliseconds. So the index keeps the tree that it was last given, and
// applies only the differences to the next one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "cfs/core/tree/tree_view.h"

namespace cfs::api {

// The configuration of this guest, or null.
[[nodiscard]] EntryRef find_guest(const TreeView& view, std::uint32_t id);

class GuestIndex {
  public:
    struct Guest {
        std::uint32_t id = 0;
        bool readable_by_group = false;
        Digest digest;  // of the file; copied here, where reading it is no cache miss
        EntryRef file;
    };

    // Valid until the next call.
    [[nodiscard]] const std::vector<Guest>& guests(std::shared_ptr<const TreeView> view);

  private:
    void rebuild(const TreeView& view);
    void patch(const TreeView& view, const std::vector<Inode>& changed);
    // With id 0 if it is no guest's configuration.
    [[nodiscard]] Guest as_guest(const EntryRef& entry) const;

    std::shared_ptr<const TreeView> view_;
    std::map<Inode, bool> directories_;  // that hold guests; whether the group may read them
    std::vector<Guest> guests_;
};

}  // namespace cfs::api
