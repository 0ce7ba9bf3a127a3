// MissedChanges: what the histories of other nodes add to this node's, for one run of `pvecm log`.
//
// A node cannot tell all its gaps: a guest that came and went while it was off leaves no trace. So
// the lists are compared. Only the difference is kept, and only in memory.
//
// Another history may hold changes that the cluster never had, from before that node joined or from
// a discarded side. Catching up has undone those. So a file's versions below an inexact one count
// only from a version on that this node knows too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "pvecm/history/file_history.h"
#include "pvecm/history/log_lines.h"

namespace pvecm::history {

class MissedChanges {
  public:
    // `own` outlives it. `lines` has taken nothing yet.
    MissedChanges(const FileHistory& own, LogLines lines) : own_(&own), lines_(std::move(lines)) {}

    // Reads the histories as far as the log can reach. It fails only if this node's does.
    [[nodiscard]] Cfsd::Result<void> fetch();
    // As FileHistory::silence(), also if the other nodes have stopped answering since.
    [[nodiscard]] std::string silence() const;

    // Whether another node has a better record of this node's `version`. take_above() has that one.
    [[nodiscard]] bool replaces(const FileVersion& version);
    // Removes those with a higher number, and returns them newest first. They are not filtered.
    [[nodiscard]] std::vector<FileVersion> take_above(std::uint64_t number);
    // Whether one in the log's period has no author.
    [[nodiscard]] bool has_unknown_authors() const { return unknown_authors_; }

  private:
    // How well a history knows a change.
    enum class Record : std::uint8_t { kNone, kInexact, kWithoutAuthor, kComplete };
    using Records = std::unordered_map<std::size_t, Record>;  // by a hash of the change

    // An inexact version of this node.
    struct Gap {
        FileVersion version;
        std::uint64_t floor = 0;  // the number of the version before it, if that is known
        bool filled = false;
    };
    // The state of reading one other history.
    struct Reading {
        LogLines lines;
        std::set<std::string> doubtful{};  // the paths whose next versions do not count
        Records added{};
        std::size_t idle = 0;  // versions since one has filled a gap
    };

    [[nodiscard]] static Record record_of(const FileVersion& version);
    [[nodiscard]] Record known(const FileVersion& version) const;
    // So long before it that the rest of its list is too.
    [[nodiscard]] bool is_before_period(const FileVersion& version) const;
    void note_own(const FileVersion& version);
    // False once no later version matters.
    [[nodiscard]] bool take_other(Reading& reading, const FileVersion& version);
    [[nodiscard]] bool fill_gap(const FileVersion& version);
    [[nodiscard]] bool look_up(const FileVersion& version);
    void add(const FileVersion& version);

    const FileHistory* own_;
    LogLines lines_;
    Records records_;                               // the best of each change so far
    std::map<std::string, std::vector<Gap>> gaps_;  // by path, newest first
    std::size_t open_gaps_ = 0;
    std::uint64_t horizon_ = 0;  // this node's versions from this number on fill the log
    std::multimap<std::uint64_t, FileVersion, std::greater<>> missed_;  // by number
    std::set<std::size_t> improved_;  // the hashes of all that `missed_` has had
    bool unknown_authors_ = false;
    std::vector<std::uint32_t> answered_;
    std::string errors_;  // of the others
};

}  // namespace pvecm::history
