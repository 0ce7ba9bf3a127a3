// DeferredFiles: Proxmox's temporary files, which stay in this node's memory until their rename
// sends one Put. It decides whether such a file stays, is stored as an ordinary file, or is
// dropped.
//
// The mount asks it first about each call. Any use other than a write, a stat, a rename within its
// directory or an unlink stores the file first, and so does one second.
//
// Source: docs/internals/files.md, "Deferred files".
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/core/replica/replica.h"
#include "totem/core/invariant_table.h"

namespace cfs {

class DeferredFiles {
  public:
    static constexpr std::size_t kFilesMax = 64;
    static constexpr std::chrono::seconds kStoreAfter{1};
    // So long a file that cannot be stored keeps its name. Otherwise its rename might take another
    // node's file of that name.
    static constexpr std::chrono::seconds kDropAfter{120};

    // The mount's number for a call; not 0.
    using CallId = std::uint64_t;
    enum class Verdict : std::uint8_t {
        kOrdinary,  // the call goes to the tree, as if there were no deferred files
        kDone,      // it has succeeded
        kWaits,     // for its Reply
    };
    struct Send {
        Inode file{};            // for on_result()
        CallId caller = 0;       // the change may be abandoned if this call is killed; 0: never
        std::uint64_t time = 0;  // s
        Change change{};         // its views are valid until on_result()
    };
    struct Reply {
        CallId call = 0;
        bool again = false;  // the call is to be made once more; otherwise it ends as follows
        Refusal refusal = Refusal::kNone;
        Errno error = Errno::kOk;
    };
    // A file that was stored without Put, and so has another inode in the tree.
    struct Renumbered {
        Inode deferred{};
        Inode stored{};
    };
    struct Effects {
        std::vector<Renumbered> renumbered;  // comes first
        std::vector<Reply> replies;
        std::vector<Send> sends;
    };
    // An exclusive create for writing only.
    struct NewFile {
        Inode parent{};
        std::string_view name{};
        std::uint32_t pid = 0;   // of the caller
        std::uint64_t time = 0;  // s
    };

    // `life` is random, and starts the inode numbers.
    explicit DeferredFiles(Life life) : numbers_{.life = life} {}

    [[nodiscard]] bool empty() const noexcept { return files_.empty(); }
    // Null if there is none. A deferred file hides an entry of the tree that has its name.
    [[nodiscard]] EntryRef find(Inode inode) const;
    [[nodiscard]] EntryRef child(Inode directory, std::string_view name) const;
    [[nodiscard]] std::vector<EntryRef> children(Inode directory) const;

    // Null if the file is to be an ordinary one. What a limit would refuse is never deferred, so
    // that it fails in the same call as always.
    [[nodiscard]] EntryRef create(Instant now, const TreeView& tree, const NewFile& wanted);
    [[nodiscard]] Verdict write(CallId call, const TreeView& tree, const Write& change,
                                std::uint64_t time);
    [[nodiscard]] Verdict rename(CallId call, const TreeView& tree, const Move& change,
                                 std::uint64_t time);
    [[nodiscard]] Verdict unlink(CallId call, const Unlink& change);
    [[nodiscard]] Verdict remove_directory(CallId call, const TreeView& tree,
                                           const RemoveDirectory& change);
    // Any other call that needs the file in the tree.
    [[nodiscard]] Verdict use(CallId call, Inode inode);

    // Once for each Send. The tree shows what it did by then.
    void on_result(Inode inode, Refusal refusal, const Outcome& outcome);
    // At the deadline, and before each call.
    void tick(Instant now, const TreeView& tree, bool writable);
    // A result that leaves the file deferred can bring it forward.
    [[nodiscard]] std::optional<Instant> deadline() const;
    [[nodiscard]] Effects take_effects();
    // The first one. Its text never changes afterwards.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const {
        return broken_.text();
    }

  private:
    enum class Step : std::uint8_t {
        kHeld,
        kReplacing,  // a Put is under way for its rename
        kStoring,    // a Put is under way with its own name
        kCreating,   // a member cannot read Put, so a Create is under way,
        kWriting,    // and then a Write
        kUncertain,  // a change may or may not have happened, so nothing is sent any more
    };
    struct File {
        EntryRef entry;
        std::optional<Instant> store_at;  // absent: the tree has refused it
        Instant drop_at;
        Step step = Step::kHeld;
        std::optional<Inode> created{};  // the empty file that the Create has made
        CallId sender = 0;               // the call that has caused the change under way
        std::vector<CallId> waiting{};   // other calls
        std::string name{};              // in that change
        std::vector<std::byte> data{};   // likewise

        [[nodiscard]] bool busy() const { return step != Step::kHeld && step != Step::kUncertain; }
        [[nodiscard]] std::optional<std::string_view> broken_invariant() const;
    };

    [[nodiscard]] EntryRef at_or_in(const TreeView& tree, Inode parent,
                                    std::string_view name) const;
    void send(File& file, Step step, std::uint64_t time);
    void finish(File& file, Refusal refusal, Errno error);
    void note(const File& file, const std::optional<std::string_view>& wrong);

    std::map<Inode, File> files_;
    OperationId numbers_;  // for inode_for()
    Effects effects_;
    totem::BrokenInvariant broken_;
};

}  // namespace cfs
