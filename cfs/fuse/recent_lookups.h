// RecentLookups: keeps the kernel from taking the two names of a rename for one file.
//
// The kernel looks up the old name, and then the new one. If another node makes the same rename in
// between, it finds one inode under both, and reports success without asking. A lookup does not say
// which call it serves. So a thread that finds the entry of its previous lookup under another name
// gets the entry's other number (kAliasBit). The kernel then sends the rename, which fails.
//
// Only for the mount's loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <set>
#include <string_view>
#include <sys/types.h>
#include <unordered_map>

#include "cfs/fuse/attributes.h"

namespace cfs {

class RecentLookups {
  public:
    using Clock = std::chrono::steady_clock;
    // Two lookups that are further apart do not belong to one system call.
    static constexpr std::chrono::seconds kOneCall{5};

    // Each lookup of the tree calls one of these. found() returns the number for the reply.
    [[nodiscard]] KernelInode found(pid_t thread, const TreeView& view, const Entry& entry);
    void missing(pid_t thread, Inode parent, std::string_view name);

    // A file's two numbers do not share locks, so its alias is not to be opened. If this is true,
    // the open fails with ESTALE; the kernel then repeats the lookup, and gets the usual number.
    [[nodiscard]] bool withdraws_alias(pid_t thread, KernelInode number);
    // The kernel makes no other rename of this entry meanwhile, so no alias is needed.
    void renamed_here(Inode inode);

  private:
    struct Lookup {
        Inode parent{};
        std::size_t name_hash = 0;
        KernelInode number{};  // of the reply; 0 if there was no such name
        Clock::time_point at{};
    };
    struct Thread {
        Lookup previous;  // the last one of another name than `last`
        Lookup last;
        std::size_t repeats = 0;  // of `last`, in a row
    };

    // The reply's number is still 0 in the result.
    Thread& record(pid_t thread, Inode parent, std::string_view name);

    std::unordered_map<pid_t, Thread> threads_;
    Clock::time_point prune_at_{};
    // A directory keeps the number that it got last. Otherwise the next lookup would detach a
    // process that has just entered it from its path.
    std::set<Inode> aliased_directories_;
};

}  // namespace cfs
