// BacklogInvariants: keeps its own account of what the disk, the file and the replica have been
// given, and judges each action of the backlog by it. It only observes.
//
// No row may cost more with a larger batch or backlog.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "cfs/core/backlog/replay.h"
#include "totem/core/invariant_table.h"

namespace cfs {

class BacklogInvariants {
  public:
    BacklogInvariants(const Replay& replay, bool disk_full, std::size_t bytes_max);

    // ---- the backlog's actions, and their results -----------------------------------------------
    // `open`: the batch is the one that the replica waits for.
    void commit(const Batch& batch, bool open);
    void committed(bool done);
    // `allowed`: early reports are switched on.
    void write_file(std::size_t bytes, bool append, bool allowed);
    void file_written(bool done);
    void remove_file();
    void report(const Batch& batch, bool stored);
    // There is no action for now. `open`: the replica waits for a batch. `behind`: the disk lacks a
    // reported one. `paced`: a commit has just ended.
    void rest(bool open, bool behind, bool paced);

    // After each action. `oldest`: what the oldest reported batch that the disk lacks follows;
    // null if there is none. `end`: what the next batch will follow.
    void check(const StoreFingerprint* oldest, const StoreFingerprint& end);

    [[nodiscard]] const totem::BrokenInvariant& broken() const noexcept { return broken_; }

  private:
    // What a series of batches leads to, however they are merged.
    struct Content {
        Digest state{};
        std::uint64_t index = 0;    // of the last record; 0: not known
        std::uint64_t promise = 0;  // its epoch; 0: not known
        std::uint64_t saves = 0;    // batches with saved changes

        [[nodiscard]] Content after(const Batch& batch) const;
        [[nodiscard]] bool equals(const Content& other) const {
            return state == other.state && promise == other.promise && saves == other.saves;
        }
    };

    void note(const std::optional<std::string_view>& wrong);

    std::size_t bytes_max_;
    Content reported_;  // to the replica, in this run or the last
    Content disk_;
    std::optional<Content> committing_;  // the disk, once the commit under way has succeeded
    bool failed_;                        // the last commit
    bool has_file_;
    bool file_is_needed_;         // no commit has succeeded since it was written or replayed
    bool file_is_whole_ = false;  // the last write to it has succeeded
    bool open_in_file_ = false;   // the batch that the replica waits for
    std::size_t file_bytes_ = 0;
    totem::BrokenInvariant broken_;
};

}  // namespace cfs
