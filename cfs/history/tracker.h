// Tracker: turns the operations on a tree into changes of files, as a person would count them.
//
// Saving a file takes several operations: a truncate and writes, or a temporary file and a rename.
// They are grouped by kind, offset, node and the sender's time, so every node that applies them
// groups them alike. A change is reported as soon as it begins, and again whenever it has grown.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cfs/core/replica/replica.h"
#include "cfs/core/tree/tree_view.h"
#include "cfs/history/author.h"

namespace cfs::file_history {

// What is at a path. A directory counts as nothing.
struct FileState {
    bool exists = false;
    bool owner_only = false;
    std::uint64_t size = 0;
    Digest digest{};  // of the content
    friend bool operator==(const FileState&, const FileState&) = default;
};
[[nodiscard]] FileState state_of(const EntryRef& entry);
// Locks, HA's status files, and the backup and swap files of editors have no history.
[[nodiscard]] bool is_ignored(std::string_view path);

enum class Source : std::uint8_t {
    kOperations,  // this node applied them
    kCatchUp,     // a difference between two trees, which may stand for several changes
    kFound,       // no change: the file as it was when its history began or resumed
};

struct Version {
    std::uint64_t id = 0;  // orders the changes of this node; even, so a kFound fits before each
    std::string path{};
    std::uint64_t number = 0;  // the tree's version after the change
    std::uint64_t time = 0;    // s, by the clock of `node`
    NodeId node = totem::kNoNode;
    Source source = Source::kOperations;
    std::uint64_t changes = 1;  // more if quick changes were merged
    std::string other{};        // the other path of a rename
    FileState before{};
    FileState after{};
};

// Replaces an earlier report with the same id. If `before` equals `after`, it withdraws that report
// and all later ones of the path.
struct FileChange {
    Version version{};
    EntryRef old{};  // the file before the change, in the first report only; never a private one
    // The operation whose author is that of the change. Absent: the same as in the last report.
    std::optional<OperationKey> made_by{};
};

class Tracker {
  public:
    using View = std::shared_ptr<const TreeView>;

    explicit Tracker(View view) : view_(std::move(view)) {}

    // Ids continue above `id`. Changes that have begun are not continued.
    void restart_after(std::uint64_t id);
    // `changed` leads from the previous tree to `view`. `now` is this node's time in seconds.
    void add(View view, const std::vector<Changed>& changed, std::uint64_t now);
    // Consecutive calls of add() for which this is false may be made as one, with the last view.
    [[nodiscard]] static bool needs_own_trees(const std::vector<Changed>& changed);
    // As add(), when the operations are not known.
    void jump_to(View view, std::uint64_t now);
    // What began or grew since the last call, ascending by id.
    [[nodiscard]] std::vector<FileChange> take(std::uint64_t now);

    [[nodiscard]] const TreeView& tree() const noexcept { return *view_; }

  private:
    // A path that changed within the last minute.
    struct Recent {
        FileChange current{};
        bool unreported = false;             // `current`
        std::vector<FileChange> ended{};     // earlier changes that are unreported
        std::optional<std::uint64_t> end{};  // where a write would continue `current`
        bool more_to_append = false;         // the last append was a whole buffer
        bool mode_only = false;              // `current` began with chmod
        std::uint64_t begun = 0;             // how many changes
        std::uint64_t created_id = 0;        // of the change that created the file; 0: none
        std::uint64_t created_time = 0;
        std::uint64_t seen_at = 0;  // `now` of the last operation
    };
    struct Step {
        EntryRef before;
        EntryRef after;
        Cause cause;
        Inode subject{};  // as in OperationKey
    };

    void follow(const TreeView& view, const std::vector<Changed>& changed);
    void compare(const TreeView& view, const std::vector<Changed>& changed);
    void edit(const std::string& path, const Step& step);
    void rename(const std::string& from, const std::string& to, const Step& step,
                const EntryRef& replaced);
    void replace(const std::string& path, const Step& step);
    [[nodiscard]] bool withdraw_temporary(const std::string& path, std::uint64_t time);
    FileChange& begin(const std::string& path, const Step& step);
    void extend(Recent& recent, const Step& step);
    [[nodiscard]] static bool continues(const Recent& recent, const Step& step);

    View view_;
    std::unordered_map<std::string, Recent> recent_;
    std::vector<FileChange> withdrawn_;
    std::uint64_t last_id_ = 0;
    std::uint64_t reported_id_ = 0;  // `last_id_` at the last take()
    std::uint64_t now_ = 0;
};

}  // namespace cfs::file_history
