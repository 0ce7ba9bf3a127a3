// ClosedNames: decides whether a new entry takes over the mode of one that chmod has closed to the
// group, so that replacing a file does not let www-data read it.
//
// The replicated rules must agree between releases. So the caller's mount decides, and sends a
// SetOwnerOnly for the new entry. Only for the mount's loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <sys/types.h>

#include "cfs/fuse/files.h"

namespace cfs {

class ClosedNames {
  public:
    // Of both lists below. The oldest record makes room.
    static constexpr std::size_t kRecordsMax = 1024;

    // `files` outlives it.
    explicit ClosedNames(const Files& files) : files_(&files) {}

    // A chmod asks that the group may read the entry, whether or not that changes it.
    void on_opened(const TreeView& view, Inode inode);
    // A thread removes the entry, or renames it to `new_name`. After a removal, or a rename to a
    // backup such as NAME~, it may put another file in its place.
    void on_vacated(pid_t thread, const TreeView& view, const Entry& entry,
                    std::string_view new_name = {});

    // Whether the file that this thread creates is to be closed before its first write.
    [[nodiscard]] bool closes_new(pid_t thread, const TreeView& view, Inode parent,
                                  std::string_view name) const;
    // Whether `source` is to be closed before this thread moves it.
    [[nodiscard]] bool closes_source(pid_t thread, const TreeView& view, const Entry& source,
                                     const Move& move) const;

  private:
    struct Opened {
        Inode inode{};
        std::uint64_t version = 0;  // of the tree then
    };
    struct Vacated {
        pid_t thread = 0;
        Inode parent{};
        std::string name;
        std::uint64_t version = 0;  // of the closed file
    };

    [[nodiscard]] bool is_closed(const TreeView& view, const Entry& entry) const;
    [[nodiscard]] const Vacated* vacated(pid_t thread, Inode parent, std::string_view name) const;
    [[nodiscard]] bool opened_since(Inode inode, std::uint64_t version) const;

    const Files* files_;
    std::deque<Opened> opened_;
    std::deque<Vacated> vacated_;
};

}  // namespace cfs
