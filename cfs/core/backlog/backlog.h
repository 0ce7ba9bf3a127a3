// Backlog: stands between a replica and its store, so that a slow disk does not stop the replica.
//
// The replica has one batch open at a time. That batch is reported as stored when the disk has it,
// or when the oldest batch that the disk lacks has waited long enough. In the second case it first
// goes into a file in memory, which outlives the daemon, but not the machine. The replica is
// told which of the two it is, and later that the disk has the batch too.
//
// A batch that empties a file is reported at once, and kept from the disk until the file's new
// content has come too. Otherwise a power cut could leave the file empty.
//
// After each input, the host performs what next() returns until that is nothing.
//
// Source: docs/internals/files.md, "The backlog".
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "cfs/core/backlog/backlog_invariants.h"
#include "cfs/core/backlog/merged_batch.h"
#include "cfs/core/backlog/replay.h"
#include "cfs/core/replica/replica.h"
#include "totem/core/types.h"

namespace cfs {

inline constexpr std::size_t kBacklogBytesMax = std::size_t{64} << 20U;

// How far the disk is behind.
struct DiskLag {
    std::optional<totem::Instant> reported_since;  // the oldest reported batch that it lacks
    std::uint64_t changes = 0;                     // in all such batches
    bool saves_changes = false;                    // one of them has saved divergent changes
    std::optional<totem::Instant> open_since;      // the batch that the replica waits for
};

class Backlog {
  public:
    using Instant = totem::Instant;
    using Result = totem::Result<Store::Committed, StoreError>;

    struct Commit {  // answered with committed()
        std::shared_ptr<const Batch> batch;
    };
    struct WriteFile {  // answered with file_written(), before anything else
        std::vector<std::byte> bytes;
        bool append = false;  // otherwise the bytes replace the file atomically
    };
    struct RemoveFile {};
    struct Report {  // to the replica
        std::shared_ptr<const Batch> batch;
        Result result;
        bool early = false;  // as in Stored
    };
    using Action = std::variant<Commit, WriteFile, RemoveFile, Report, Synced>;

    Backlog(Instant now, const Replay& replay, bool disk_full,
            std::size_t bytes_max = kBacklogBytesMax);

    // Absent, as at first: nothing is reported early.
    // `syncs_truncations`, as in Status: no emptied file is kept from the disk.
    void set_wait(std::optional<totem::Duration> wait, bool syncs_truncations = false) {
        wait_ = wait;
        syncs_truncations_ = syncs_truncations;
    }
    // The previous batch must have been reported.
    void add(Instant now, Batch batch);
    void committed(Instant now, Result result);
    void file_written(bool done);

    [[nodiscard]] std::optional<Action> next(Instant now);
    // When to call next() if there is no input until then.
    [[nodiscard]] std::optional<Instant> wake_at() const;

    // The store holds all that it was given. This is so after the first success that is reported
    // after a failure, when the replica loads its state again.
    [[nodiscard]] bool empty() const { return !open_ && reported_.empty(); }
    [[nodiscard]] bool failing() const { return failing_; }
    [[nodiscard]] DiskLag lag() const;
    // The first invariant that was broken, with the state at that time.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const {
        return invariants_.broken().text();
    }

  private:
    struct Open {
        std::shared_ptr<const Batch> batch;
        Instant since;
        std::optional<Result> result{};  // to be reported
        bool early = false;
    };
    // What one commit will store.
    struct Reported {
        StoreFingerprint follows;
        Instant since;
        MergedBatch batches{};
        std::uint64_t changes = 0;
        std::uint64_t serial = 0;  // of the last batch
        // The files that it leaves empty, and since when. Only the last commit has any.
        std::map<Inode, Instant> emptied{};
    };

    [[nodiscard]] std::optional<Action> decide(Instant now);
    void check(const Action& action);
    void keep(Instant since, const Batch& batch);
    void merge_last();
    [[nodiscard]] bool awaits_refills() const;
    [[nodiscard]] Instant held_until() const;
    [[nodiscard]] std::optional<Instant> early_at() const;
    [[nodiscard]] std::optional<Instant> commit_at() const;
    [[nodiscard]] std::optional<WriteFile> write_for_open_batch();

    std::size_t bytes_max_;
    std::optional<totem::Duration> wait_;
    bool syncs_truncations_ = false;
    std::optional<Open> open_;
    std::deque<Reported> reported_;  // all of these are in the file
    std::uint64_t synced_ = 0;       // the serial to tell the replica of; 0: none
    StoreFingerprint end_;           // after the last reported batch
    // The store is busy with reported_.front(), or with the open batch if there is none. The file
    // is removed before such a batch, since the database would move past its end.
    bool committing_ = false;
    Instant paced_until_{};
    bool failing_;              // a commit has failed, and no open batch has been stored since
    bool at_limit_ = false;     // the open batch does not fit, until the next commit has ended
    Instant write_again_at_{};  // after a write to the file has failed
    bool has_file_;
    std::size_t file_bytes_ = 0;
    std::size_t compact_at_ = 0;  // 0: the file's end is unknown, so nothing is appended
    BacklogInvariants invariants_;
};

}  // namespace cfs
