#include "cfs/store/sqlite_store.h"

#include <cerrno>
#include <filesystem>
#include <optional>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "cfs/core/tree/state.h"
#include "cfs/store/backups.h"
#include "cfs/store/sqlite_open.h"
#include "cfs/store/sqlite_rows.h"

namespace cfs {

namespace {

using sqlite::Database;
using sqlite::sync_entry;
using sqlite::sync_file;
using sqlite::system_error;
using totem::Result;
using totem::Unexpected;
namespace fs = std::filesystem;

constexpr mode_t kDirectoryMode = 0700;

std::optional<StoreError> check_integrity(Database& database, const std::string& path) {
    sqlite::Statement check(database, "PRAGMA integrity_check(1)");
    if (!check.step()) {
        return sqlite::error_of(database, path, "cannot be checked");
    }
    const std::string verdict = check.text();
    if (verdict != "ok") {
        return StoreError{StoreErrorKind::kDamaged, path + ": damaged: " + verdict};
    }
    return std::nullopt;
}

// The root as the batch leaves it.
EntryRef root_after(const Batch& batch, EntryRef root) {
    for (const TreeChange& change : batch.changes) {
        if (change.inode == kRootInode) {
            root = change.after;
        }
    }
    return root;
}

}  // namespace

SqliteStore::SqliteStore(SqliteOptions options) : options_(std::move(options)) {}

StoreError SqliteStore::error(std::string_view what) const {
    return sqlite::error_of(database_, options_.path, what);
}

StoreError SqliteStore::damaged(std::string_view what) const {
    return {StoreErrorKind::kDamaged, options_.path + ": damaged: " + std::string(what)};
}

Result<std::unique_ptr<SqliteStore>, StoreError> SqliteStore::open(SqliteOptions options) {
    State state;
    Promise promise;
    return open(std::move(options), state, promise);
}

Result<std::unique_ptr<SqliteStore>, StoreError> SqliteStore::open(SqliteOptions options,
                                                                   State& state, Promise& promise) {
    const std::string path = options.path;
    std::unique_ptr<SqliteStore> store(new SqliteStore(std::move(options)));
    if (const auto failed = store->open_database(); failed && !store->disk_full_) {
        return Unexpected{*failed};
    }
    if (const auto failed = check_integrity(store->database_, path)) {
        return Unexpected{*failed};
    }
    auto loaded = store->load();
    if (!loaded) {
        return Unexpected{loaded.error()};
    }
    auto checked = cfs::load(loaded->image);
    if (!checked) {
        return Unexpected{store->damaged(to_string(checked.error()))};
    }
    state = std::move(*checked);
    promise = std::move(loaded->promise);
    if (!loaded->image.records.empty()) {
        store->oldest_index_ = loaded->image.records.front().position.index;
        store->root_ = loaded->image.entries.front();
    }
    return store;
}

// On a full disk it returns kNoSpace, and leaves the database open for reading.
std::optional<StoreError> SqliteStore::open_database() {
    database_.reset();
    disk_full_ = false;
    auto writable = sqlite::open_for_writing(options_.path);
    if (writable) {
        database_ = std::move(*writable);
        sqlite::Statement format(database_, "PRAGMA user_version");
        format_ = format.step() ? format.number() : 0;
        return format.failed() ? std::optional(error("cannot be read")) : std::nullopt;
    }
    if (writable.error().kind != StoreErrorKind::kNoSpace) {
        return writable.error();
    }
    auto readable = sqlite::open_for_reading(options_.path);
    if (!readable) {
        return readable.error();
    }
    database_ = std::move(*readable);
    disk_full_ = true;
    return writable.error();
}

std::optional<StoreError> SqliteStore::reopen_if_full() {
    if (!disk_full_) {
        return std::nullopt;
    }
    auto failed = open_database();
    broken_ = failed && !disk_full_;
    return failed;
}

// The tables are the same in all formats. The new number must reach the file's header, where an
// older cfsd looks for it, before the first row that this cfsd would misread.
std::optional<StoreError> SqliteStore::upgrade_format() {
    if (format_ == kStoreFormat || broken_) {
        return std::nullopt;
    }
    const auto copy = backup(".format" + std::to_string(format_));
    if (!copy) {
        return copy.error();
    }
    static_assert(kStoreFormat == 3);
    if (!sqlite::execute(database_, "PRAGMA user_version = 3; PRAGMA wal_checkpoint(FULL);")) {
        const StoreError failure = error("cannot be upgraded");
        broken_ = failure.kind != StoreErrorKind::kNoSpace;
        return failure;
    }
    format_ = kStoreFormat;
    return std::nullopt;
}

Result<Store::Loaded, StoreError> SqliteStore::load() {
    Loaded loaded;
    std::string problem;
    if (!sqlite::read_all(database_, loaded, problem)) {
        return Unexpected{problem.empty() ? error("cannot be read") : damaged(problem)};
    }
    return loaded;
}

template <typename Write>
Result<Store::Committed, StoreError> SqliteStore::transaction(Write&& write) {
    if (broken_) {
        return Unexpected{
            StoreError{StoreErrorKind::kFailed,
                       options_.path + ": writes are disabled after an earlier failure"}};
    }
    const bool done = sqlite::Statement(database_, "BEGIN IMMEDIATE").run() && write() &&
                      sqlite::Statement(database_, "COMMIT").run();
    if (done) {
        return Committed{};
    }
    StoreError failure = error("cannot be written");
    if (sqlite3_get_autocommit(database_.get()) == 0 && !sqlite::execute(database_, "ROLLBACK")) {
        broken_ = true;
    }
    broken_ = broken_ || failure.kind != StoreErrorKind::kNoSpace;
    return Unexpected{std::move(failure)};
}

Result<Store::Committed, StoreError> SqliteStore::commit(const Batch& batch) {
    if (const auto failed = reopen_if_full()) {
        return Unexpected{*failed};
    }
    if (const auto failed = upgrade_format()) {
        return Unexpected{*failed};
    }
    Committed committed;
    // The saved changes hold what an adoption loses. Without any files, that is not known.
    if (batch.aside && batch.aside->entries.empty() && root_ && !broken_) {
        auto copy = backup(".aside");
        if (!copy) {
            return Unexpected{copy.error()};
        }
        committed.backup = std::move(*copy);
    }
    const EntryRef root = root_after(batch, root_);
    const bool forget = batch.oldest_index > oldest_index_;
    auto result = transaction([&] {
        return (!batch.adoption ||
                sqlite::execute(database_, "DELETE FROM record; DELETE FROM part")) &&
               sqlite::write_records(database_, batch.records, root) &&
               (!forget || sqlite::delete_records_before(database_, batch.oldest_index)) &&
               sqlite::write_changes(database_, batch.changes) &&
               sqlite::write_parts(database_, batch.parts) &&
               (!batch.floors || sqlite::write_floors(database_, *batch.floors)) &&
               (!batch.limits || sqlite::write_limits(database_, *batch.limits)) &&
               (!batch.promise || sqlite::write_promise(database_, *batch.promise)) &&
               (!batch.aside || sqlite::write_aside(database_, *batch.aside));
    });
    if (!result) {
        if (!committed.backup.empty()) {
            ::unlink(committed.backup.c_str());  // of nothing that was replaced
        }
        return result;
    }
    root_ = root;
    oldest_index_ = forget || batch.adoption ? batch.oldest_index : oldest_index_;
    return committed;
}

Result<std::string, StoreError> SqliteStore::backup(std::string_view kind) {
    const std::string& directory = options_.backup_directory;
    if (::mkdir(directory.c_str(), kDirectoryMode) != 0 && errno != EEXIST) {
        return Unexpected{system_error(directory, "cannot be created")};
    }
    const std::string name = fs::path(options_.path).filename().string() + std::string(kind);
    make_room_for_backup(directory, name);
    // Made first, so that its mode is right from the start; sqlite takes an empty file.
    const std::string path = new_backup_path(directory, name);
    if (!sqlite::create_private_file(path)) {
        return Unexpected{system_error(path, "cannot be created")};
    }
    sqlite::Statement copy(database_, "VACUUM INTO ?");
    const bool copied = copy.bind_text(path).run();
    if (!copied || !sync_file(path) || !sync_entry(directory)) {
        StoreError failure = copied ? system_error(path, "cannot be synced to disk")
                                    : sqlite::error_of(database_, path, "cannot be written");
        ::unlink(path.c_str());
        return Unexpected{std::move(failure)};
    }
    return path;
}

Result<std::vector<AsideHead>, StoreError> SqliteStore::asides() {
    std::vector<AsideHead> heads;
    if (!sqlite::read_asides(database_, heads)) {
        return Unexpected{error("cannot be read")};
    }
    return heads;
}

Result<Aside, StoreError> SqliteStore::read_aside(std::uint64_t id) {
    Aside aside;
    std::string problem;
    if (!sqlite::read_aside(database_, id, aside, problem)) {
        return Unexpected{
            problem.empty() ? error("cannot be read")
                            : StoreError{StoreErrorKind::kFailed, options_.path + ": " + problem}};
    }
    return aside;
}

Result<Store::Committed, StoreError> SqliteStore::drop_aside(std::uint64_t id) {
    if (const auto failed = reopen_if_full()) {
        return Unexpected{*failed};
    }
    return transaction([&] { return sqlite::delete_aside(database_, id); });
}

}  // namespace cfs
