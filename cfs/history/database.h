// Database: history.db, the versions of files that this node has seen.
//
// A version's content is stored only when it is replaced; until then the tree has it. Commits are
// not synced, so a power cut can lose the last ones. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cfs/core/tree/store.h"
#include "cfs/history/attribution.h"
#include "cfs/history/retention.h"
#include "cfs/history/search.h"
#include "cfs/history/tracker.h"
#include "totem/core/result.h"

namespace cfs::sqlite {
class Database;
class Statement;
}  // namespace cfs::sqlite

namespace cfs::file_history {

inline constexpr std::uint32_t kHistoryFormat = 1;

struct StoredVersion {
    Version version;
    bool has_content = false;
    Author author{};
};

// `state` as it is stored for `path`: without a digest in `priv`, from which a secret could be
// guessed.
[[nodiscard]] FileState as_stored(const std::string& path, FileState state);
// The version of a file whose change is not recorded. `entry` is null if the file is gone.
[[nodiscard]] Version found_version(const std::string& path, const EntryRef& entry,
                                    const std::optional<StoredVersion>& previous);

class Database {
  public:
    template <typename Value>
    using Result = totem::Result<Value, StoreError>;

    // Creates it, with mode 0600, if there is none.
    [[nodiscard]] static Result<std::unique_ptr<Database>> open(const std::string& path,
                                                                const Retention& retention);
    ~Database();
    Database(const Database&) = delete;
    Database& operator=(const Database&) = delete;
    Database(Database&&) = delete;
    Database& operator=(Database&&) = delete;

    [[nodiscard]] std::uint64_t last_id_at_open() const noexcept { return last_id_; }
    // Also deletes what has expired. After an error, open it again.
    [[nodiscard]] Result<void> store(const std::vector<FileChange>& changes,
                                     const std::vector<Attributed>& authors, std::uint64_t now);

    // As search_ids().
    [[nodiscard]] Result<std::vector<std::uint64_t>> search(const Search& search);
    // The versions whose change this node did not see, and that it has recorded or replaced at
    // `since` or later.
    [[nodiscard]] Result<std::vector<std::uint64_t>> inexact_ids(std::uint64_t since);
    // From this time on, no change has expired by its age or is older than the history itself.
    [[nodiscard]] Result<std::uint64_t> begins(std::uint64_t now);
    [[nodiscard]] Result<std::optional<StoredVersion>> at(std::uint64_t id);
    // The newest version of a file with an id below `id`.
    [[nodiscard]] Result<std::optional<StoredVersion>> before(const std::string& path,
                                                              std::uint64_t id);
    [[nodiscard]] Result<std::optional<StoredVersion>> find(const std::string& path,
                                                            std::uint64_t number);
    // Checked against the version's digest.
    [[nodiscard]] Result<Content> content(const Version& version);

  private:
    Database(std::string path, const Retention& retention);

    [[nodiscard]] Result<void> prepare();
    [[nodiscard]] bool put(const FileChange& change, std::uint64_t now);
    [[nodiscard]] bool insert(const Version& version, std::uint64_t now);
    [[nodiscard]] bool put(const Attributed& attributed);
    [[nodiscard]] bool keep_content(const Version& version, const FileChange& replaced_by,
                                    std::uint64_t now);
    [[nodiscard]] bool prune_if_due(std::uint64_t now);
    [[nodiscard]] Result<std::optional<StoredVersion>> first_of(sqlite::Statement& row) const;
    [[nodiscard]] StoreError error(const char* what) const;

    std::string path_;
    Retention retention_;
    std::unique_ptr<sqlite::Database> handle_;
    std::uint64_t last_id_ = 0;
    std::uint64_t bytes_ = 0;       // added by the open transaction
    std::uint64_t rows_ = 0;        // at the last pruning
    std::uint64_t rows_added_ = 0;  // since
    std::uint64_t pruned_at_ = 0;   // s
    Content last_read_;             // a large version is asked for page by page
};

}  // namespace cfs::file_history
