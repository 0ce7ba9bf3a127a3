// Attribution: pairs each change with the note that names its author. Either may come first, and
// the note may never come. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "cfs/history/author.h"
#include "cfs/history/tracker.h"

namespace cfs::file_history {

struct Attributed {
    std::uint64_t id = 0;  // of a Version
    std::shared_ptr<const Author> author{};
};

class Attribution {
  public:
    // For so long, and in such numbers, a change waits for its note and a note for its change. A
    // note is sent when the write returns, which takes up to a minute while disks stall.
    static constexpr std::uint64_t kWaitSeconds = 120;
    static constexpr std::size_t kWaitingMax = 32768;

    // `changes` are all that the tracker has left to report, up to `tree_version`. `now` is in
    // seconds. Returns the authors that have become known, of these changes and of earlier ones.
    [[nodiscard]] std::vector<Attributed> match(const std::vector<FileChange>& changes,
                                                std::vector<AuthorNote> notes,
                                                std::uint64_t tree_version, std::uint64_t now);
    // Whether a change of the last second or so still lacks its note.
    [[nodiscard]] bool expects_notes(std::uint64_t now) const {
        return !changes_.empty() && changes_.rbegin()->second.since + 1 >= now;
    }
    // The ids of earlier changes may be given again.
    void forget_changes() { changes_.clear(); }

  private:
    struct WaitingChange {
        OperationKey operation;
        std::uint64_t since = 0;
    };
    struct WaitingNote {
        AuthorNote note;
        std::uint64_t since = 0;
    };

    std::map<std::uint64_t, WaitingChange> changes_;  // by id
    std::vector<WaitingNote> notes_;                  // of operations that are not applied yet
};

}  // namespace cfs::file_history
