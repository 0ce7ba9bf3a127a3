// The inodes that the kernel may ask for: those of the newest tree, and files that were removed
// while they are open or a moment ago. Safe in any thread.
//
// An open file follows its inode and reads what the tree has now. When it is removed, whoever has
// it open keeps its last content, so nothing needs to stay hidden in the tree.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "cfs/core/replica/replica.h"
#include "cfs/core/tree/tree_view.h"
#include "cfs/fuse/attributes.h"
#include "cfs/fuse/change_times.h"
#include "cfs/fuse/directory_times.h"
#include "cfs/fuse/files.h"
#include "cfs/fuse/known_inodes.h"
#include "cfs/fuse/notifier.h"
#include "cfs/fuse/removed_files.h"

namespace cfs {

using ViewRef = std::shared_ptr<const TreeView>;

enum class Presence : std::uint8_t {
    kInTree,
    kRemoved,   // can be read, but a change gets ESTALE
    kUnlinked,  // by a process of this node: changes succeed and stay private, as POSIX has it
    kStale,     // unknown, or lost with the history that it belonged to: nothing works
};

struct FoundInode {
    Presence presence = Presence::kStale;
    EntryRef entry{};  // null when stale
    ViewRef view{};
    mode_t last_permissions = 0;  // when it is not in the tree
    timespec ctime{};
    std::optional<std::uint64_t> mtime{};  // in place of the entry's

    // Not when stale.
    [[nodiscard]] struct stat attributes(Ownership ownership) const;
};

class InodeTable {
  public:
    // `files` outlives it.
    explicit InodeTable(const Files& files) : files_(&files), view_(files.snapshot()) {}

    [[nodiscard]] ViewRef view() const;
    [[nodiscard]] FoundInode find(Inode inode) const;
    // For messages. An open file that was removed keeps its last path. Empty when unknown.
    [[nodiscard]] std::string path_of(Inode inode) const;
    [[nodiscard]] KnownInodes& known() { return known_; }

    // Counts one more descriptor, unless the result is stale.
    [[nodiscard]] FoundInode open(Inode inode, bool reads);
    void close(Inode inode, bool reads);
    // While a write of this node waits, the kernel is sure to ask for new attributes afterwards.
    void set_writing(Inode inode, bool writing);

    // Counts the descriptor of a new deferred file, which is stale here until it is in the tree.
    void open_deferred(Inode inode);
    // A deferred file was removed, and lives on for its descriptor.
    void unlink_deferred(const EntryRef& file);
    // A deferred file was stored with another inode, which its descriptor means from now on.
    void renumber(Inode deferred, Inode stored);
    [[nodiscard]] Inode renumbered(Inode inode) const;

    // A process of this node has removed the file, or renamed another over it.
    void set_unlinked(Inode inode);
    // Changes the content of a file that is kUnlinked.
    void change_unlinked(Inode inode, const std::function<Content(const Content&)>& change);

    // As Mount::published(). Returns what the kernel must drop from its caches.
    [[nodiscard]] std::vector<Notifier::Forget> publish(ViewRef view,
                                                        const std::vector<Changed>& changed,
                                                        bool diverged);
    [[nodiscard]] std::vector<Inode> open_inodes() const;

  private:
    struct OpenFile {
        std::size_t descriptors = 0;
        std::size_t readers = 0;  // only they can have mapped pages
        bool writing = false;
        Presence presence = Presence::kInTree;
        RemovedFile removed{};              // when it is not in the tree
        std::optional<Inode> renumbered{};  // that file counts this one's descriptor too
    };

    void close_locked(Inode inode, bool reads);
    [[nodiscard]] FoundInode find_locked(Inode inode) const;
    void follow(const EntryRef& before, const EntryRef& after, bool diverged);
    void invalidate(const EntryRef& before, const EntryRef& after,
                    std::vector<Notifier::Forget>& out) const;

    const Files* files_;
    KnownInodes known_;
    mutable std::mutex mutex_;
    ViewRef view_;
    std::map<Inode, OpenFile> open_;
    RemovedFiles removed_;
    ChangeTimes times_{std::chrono::system_clock::now()};
    DirectoryTimes directory_times_;
};

}  // namespace cfs
