// The store on sqlite: one transaction and one fsync per batch.
//
// The database is in WAL mode with synchronous=FULL, locked for this process alone. Content is kept
// by block (content.h), so that a change writes what changed; pages are small, since most of what
// is written is. The root has no row of its own: the last record of every batch carries it.
//
// A file is ours when its header has our application id; anything else, an empty file too, is
// refused before sqlite sees it, so it is not touched. A new database is made beside its place and
// renamed.
//
// Blocking, one thread at a time; exceptions of the standard library aside, it throws nothing.
//
// Source: architecture.md decision 11.
#pragma once

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "cfs/core/tree/state.h"
#include "cfs/core/tree/store.h"
#include "cfs/store/journal.h"
#include "cfs/store/sqlite.h"
#include "totem/core/result.h"

namespace cfs {

// "QURT", and the version of tables and rows. All formats have the same tables. Format 2 brought
// new inode numbers and promise records, and format 3 Entry::owner_only. The first commit upgrades
// a database, after a backup.
inline constexpr std::uint32_t kApplicationId = 0x51555254;
inline constexpr std::uint32_t kStoreFormat = 3;
// The same with a journal (journal.h).
inline constexpr std::uint32_t kJournalFormat = 4;

struct SqliteOptions {
    std::string path;              // the database, 0600; its directory must be there
    std::string backup_directory;  // made if it is not there, 0700
    bool accept_cut_log = false;   // a damaged log is used up to its first bad frame
    bool sync_later = false;       // open() waits for no sync: see make_durable()
};

class SqliteStore final : public Store {
  public:
    // Opens the database, or makes a new one where there is none. Reads all of it once, to see
    // that it is whole. It succeeds on a full disk too: see disk_full().
    [[nodiscard]] static totem::Result<std::unique_ptr<SqliteStore>, StoreError> open(
        SqliteOptions options);
    // The same, and it hands over what it has read, which spares a second load.
    [[nodiscard]] static totem::Result<std::unique_ptr<SqliteStore>, StoreError> open(
        SqliteOptions options, State& state, Promise& promise);

    ~SqliteStore() override;
    SqliteStore(const SqliteStore&) = delete;
    SqliteStore& operator=(const SqliteStore&) = delete;
    SqliteStore(SqliteStore&&) = delete;
    SqliteStore& operator=(SqliteStore&&) = delete;

    [[nodiscard]] bool writable() const noexcept { return !broken_ && !disk_full_; }
    // The disk was too full to open the database for writing. What load() gives may then not be
    // durable. Each commit tries again, and fails with kNoSpace until there is room.
    [[nodiscard]] bool disk_full() const noexcept { return disk_full_; }

    [[nodiscard]] totem::Result<Loaded, StoreError> load() override;
    [[nodiscard]] totem::Result<Committed, StoreError> commit(const Batch& batch) override;
    [[nodiscard]] totem::Result<std::vector<AsideHead>, StoreError> asides() override;
    [[nodiscard]] totem::Result<Aside, StoreError> read_aside(std::uint64_t id) override;
    [[nodiscard]] totem::Result<Committed, StoreError> drop_aside(std::uint64_t id) override;

    // With sync_later, what open() has read is durable only after this, or after a commit.
    [[nodiscard]] totem::Result<void, StoreError> make_durable();

    // A copy of the whole database, 0600, durable when this returns: its path. The oldest go, so
    // that ten are there (backups.h). Those of another `kind` are counted apart.
    [[nodiscard]] totem::Result<std::string, StoreError> backup(std::string_view kind = {});

    // Stores saved changes of another database under the number that they had there.
    [[nodiscard]] totem::Result<Committed, StoreError> restore_aside(std::uint64_t id,
                                                                     const Aside& aside);
    // Copies the log into the database file, and checks it.
    [[nodiscard]] totem::Result<void, StoreError> checkpoint();
    // While set, commits leave the database file as it is.
    void hold_checkpoints(bool hold);
    // Nothing more is written, not even at closing.
    void abandon();

  private:
    explicit SqliteStore(SqliteOptions options);

    [[nodiscard]] totem::Result<void, StoreError> open_database();
    [[nodiscard]] totem::Result<void, StoreError> upgrade_format();
    [[nodiscard]] totem::Result<void, StoreError> begin_journal();
    [[nodiscard]] totem::Result<Committed, StoreError> commit_to_tables(const Batch& batch);
    [[nodiscard]] StoreError error(std::string_view what) const;
    // Runs `write()` as one transaction.
    template <typename Write>
    [[nodiscard]] totem::Result<Committed, StoreError> transaction(Write&& write);
    // The same for a `write()` that commits by itself, as a single statement does.
    template <typename Write>
    [[nodiscard]] totem::Result<Committed, StoreError> attempt(Write&& write);

    SqliteOptions options_;
    sqlite::Database database_;
    sqlite::Journal journal_;
    bool journal_begun_ = false;  // the header on the disk names its format
    bool checkpoints_held_ = false;
    EntryRef root_;                   // as the last record has it; null: there is none yet
    std::uint64_t oldest_index_ = 0;  // records before it are deleted
    bool broken_ = false;             // a commit failed: what is on disk is not known
    bool disk_full_ = false;
    bool synced_ = false;       // since it was opened
    std::uint64_t format_ = 0;  // of the database, once it is open for writing
};

// What a store holds for this state.
[[nodiscard]] Store::Loaded content_of(const State& state, const Promise& promise);
// Reads the database file without its log and its lock. kDamaged: it differs from `expected`.
[[nodiscard]] totem::Result<void, StoreError> verify_database(const std::string& path,
                                                              const Store::Loaded& expected,
                                                              std::stop_token stop);

}  // namespace cfs
