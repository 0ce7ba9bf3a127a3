#include "cfs/history/database.h"

#include <algorithm>
#include <cerrno>
#include <functional>
#include <span>
#include <utility>

#include "cfs/core/tree/access.h"
#include "cfs/core/tree/fields.h"
#include "cfs/store/sqlite.h"
#include "cfs/store/sqlite_open.h"
#include "cfs/store/sqlite_quota.h"

namespace cfs::file_history {

namespace {

using sqlite::Statement;

constexpr std::uint64_t kHistoryApplicationId = 0x51555248;  // "QURH"
// A row and its index entries take about this much, besides the path, which is in both.
constexpr std::uint64_t kRowBytes = 256;
constexpr std::uint64_t kPruneEverySeconds = 3600;
constexpr std::uint64_t kPruneEveryRows = 64;

// In WAL mode, NORMAL syncs only at checkpoints and still survives a power cut.
constexpr const char* kSettings =
    "PRAGMA page_size = 2048;"
    "PRAGMA journal_mode = WAL;"
    "PRAGMA synchronous = NORMAL;"
    "PRAGMA journal_size_limit = 2097152;"
    "PRAGMA cache_size = -512;"
    "PRAGMA secure_delete = FAST;";
constexpr const char* kTables = R"(
BEGIN;
PRAGMA application_id = 1364546120;
PRAGMA user_version = 1;
CREATE TABLE version (id INTEGER PRIMARY KEY, path, number, time, node, source, changes, other,
                      before, after, content_bytes, since, lasting);
CREATE INDEX version_by_path ON version (path);
CREATE TABLE content (id INTEGER PRIMARY KEY, data);
CREATE TRIGGER delete_content AFTER DELETE ON version BEGIN
    DELETE FROM content WHERE id = old.id;
END;
COMMIT;
)";
// Release 0.12.0 lacks these. It ignores the table, and SQLite keeps the rest up to date for it.
constexpr const char* kAdditions = R"(
BEGIN;
CREATE TABLE IF NOT EXISTS author (id INTEGER PRIMARY KEY, program, login, user, task);
CREATE TRIGGER IF NOT EXISTS delete_author AFTER DELETE ON version BEGIN
    DELETE FROM author WHERE id = old.id;
END;
CREATE INDEX IF NOT EXISTS version_by_time ON version (time);
CREATE INDEX IF NOT EXISTS inexact_version ON version (since) WHERE source != 0;
COMMIT;
)";
static_assert(static_cast<int>(Source::kOperations) == 0 && static_cast<int>(Source::kFound) == 2);
static_assert(kHistoryApplicationId == 1364546120 && kHistoryFormat == 1);

// Empty if the file does not exist.
std::vector<std::byte> encode_state(const FileState& state) {
    std::vector<std::byte> bytes;
    if (state.exists) {
        FieldWriter out(bytes);
        out.u8(state.owner_only ? 1 : 0);
        out.u64(state.size);
        out.digest(state.digest);
    }
    return bytes;
}

FileState decode_state(const std::vector<std::byte>& bytes) {
    FieldReader in(bytes);
    return {!bytes.empty(), in.flag(), in.u64(), in.digest()};
}

// From SELECT * FROM version LEFT JOIN author USING (id).
StoredVersion read_version(Statement& row) {
    StoredVersion stored;
    Version& version = stored.version;
    version.id = row.number();
    version.path = row.text();
    version.number = row.number();
    version.time = row.number();
    version.node = NodeId{static_cast<std::uint32_t>(row.number())};
    version.source = static_cast<Source>(row.number());
    version.changes = row.number();
    version.other = row.text();
    version.before = decode_state(row.blob());
    version.after = decode_state(row.blob());
    stored.has_content = !row.is_null();
    row.skip();  // content_bytes
    row.skip();  // since
    row.skip();  // lasting
    stored.author = {row.text(), row.text(), row.text(), row.text()};
    return stored;
}

// The tree's version can fall when a history is given up, but a file's numbers must stay unique.
std::uint64_t number_after(const std::optional<StoredVersion>& previous, std::uint64_t number) {
    return std::max(number, previous ? previous->version.number + 1 : 1);
}

std::optional<std::uint64_t> number_from(sqlite::Database& database, const char* sql) {
    Statement row(database, sql);
    return row.step() ? std::optional(row.number()) : std::nullopt;
}

// Pages can be half empty, so the versions share out the space that is really in use.
void scale_to(std::vector<Kept>& versions, std::uint64_t used) {
    std::uint64_t sum = 0;
    for (const Kept& each : versions) {
        sum += each.bytes;
    }
    for (Kept& each : versions) {
        each.bytes = each.bytes * used / std::max<std::uint64_t>(sum, 1) + 1;
    }
}

}  // namespace

FileState as_stored(const std::string& path, FileState state) {
    if (is_private(path)) {
        state.digest = {};
    }
    return state;
}

Version found_version(const std::string& path, const EntryRef& entry,
                      const std::optional<StoredVersion>& previous) {
    const FileState state = as_stored(path, state_of(entry));
    return {.path = path,
            .number = number_after(previous, state.exists ? entry->version : 0),
            .time = state.exists ? entry->mtime : 0,
            .node = state.exists ? entry->writer : totem::kNoNode,
            .source = Source::kFound,
            .after = state};
}

// ---- opening ------------------------------------------------------------------------------------

Database::Database(std::string path, const Retention& retention)
    : path_(std::move(path)), retention_(retention) {}

Database::~Database() = default;

StoreError Database::error(const char* what) const {
    StoreError failure = sqlite::error_of(*handle_, path_, what);
    if (sqlite3_errcode(handle_->get()) == SQLITE_ERROR) {
        failure.kind = StoreErrorKind::kDamaged;  // a table or column is missing
    }
    return failure;
}

Database::Result<std::unique_ptr<Database>> Database::open(const std::string& path,
                                                           const Retention& retention) {
    if (!sqlite::create_private_file(path) && errno != EEXIST) {
        return std::unexpected{sqlite::system_error(path, "cannot be created")};
    }
    std::unique_ptr<Database> database(new Database(path, retention));
    sqlite::treat_quota_as_full_disk();
    sqlite3* handle = nullptr;
    const int code = sqlite3_open_v2(path.c_str(), &handle, SQLITE_OPEN_READWRITE, nullptr);
    database->handle_ = std::make_unique<sqlite::Database>(handle);
    if (code != SQLITE_OK) {
        return std::unexpected{database->error("cannot be opened")};
    }
    if (const auto prepared = database->prepare(); !prepared) {
        return std::unexpected{prepared.error()};
    }
    return database;
}

Database::Result<void> Database::prepare() {
    // A checkpoint would make stopping wait for the disk.
    sqlite3_db_config(handle_->get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    if (!sqlite::execute(*handle_,
                         "PRAGMA locking_mode = EXCLUSIVE; PRAGMA trusted_schema = OFF")) {
        return std::unexpected{error("cannot be opened")};
    }
    const auto tables = number_from(*handle_, "SELECT count(*) FROM sqlite_schema");
    if (!tables) {
        return std::unexpected{error("cannot be read")};
    }
    if (*tables != 0 && number_from(*handle_, "PRAGMA application_id") != kHistoryApplicationId) {
        return std::unexpected{
            StoreError{StoreErrorKind::kNotOurs, path_ + ": not made by cfsd, left as it is"}};
    }
    if (number_from(*handle_, "PRAGMA user_version") > kHistoryFormat) {
        return std::unexpected{
            StoreError{StoreErrorKind::kNewer, path_ + ": made by a later version, left as it is"}};
    }
    if (!sqlite::execute(*handle_, kSettings) ||
        (*tables == 0 && !sqlite::execute(*handle_, kTables)) ||
        !sqlite::execute(*handle_, kAdditions)) {
        return std::unexpected{error("cannot be opened")};
    }
    const auto last = number_from(*handle_, "SELECT coalesce(max(id), 0) FROM version");
    last_id_ = last.value_or(0);
    return last ? Result<void>{} : std::unexpected{error("cannot be read")};
}

// ---- writing ------------------------------------------------------------------------------------

// Many changes take several transactions, so that neither file grows far before a pruning.
Database::Result<void> Database::store(const std::vector<FileChange>& changes,
                                       const std::vector<Attributed>& authors, std::uint64_t now) {
    auto next = changes.begin();
    bool done = true;
    do {
        done = sqlite::execute(*handle_, "BEGIN");
        for (bytes_ = 0; done && next != changes.end() && bytes_ <= retention_.bytes / 64; ++next) {
            done = put(*next, now);
        }
        const auto put_author = [this](const Attributed& each) { return put(each); };
        done = done && (next != changes.end() || std::ranges::all_of(authors, put_author));
        done = done && prune_if_due(now) && sqlite::execute(*handle_, "COMMIT");
    } while (done && next != changes.end());
    return done ? Result<void>{} : std::unexpected{error("cannot be written")};
}

bool Database::put(const FileChange& change, std::uint64_t now) {
    Version version = change.version;
    if (version.before == version.after) {
        Statement withdraw(*handle_, "DELETE FROM version WHERE path = ? AND id >= ?");
        return withdraw.bind(version.path).bind(version.id).run();
    }
    auto newest = before(version.path, version.id);
    if (!newest) {
        return false;
    }
    std::optional<StoredVersion> previous = std::move(*newest);
    if (change.old && (!previous || previous->version.after != version.before)) {
        previous = StoredVersion{found_version(version.path, change.old, previous)};
        previous->version.id = version.id - 1;
        if (!insert(previous->version, now)) {
            return false;
        }
    }
    if (change.old && !keep_content(previous->version, change, now)) {
        return false;
    }
    version.number = number_after(previous, version.number);
    Statement outdated(*handle_, "DELETE FROM author WHERE id = ?");
    return insert(version, now) && (!change.made_by || outdated.bind(version.id).run());
}

// The version may have been withdrawn, or have expired.
bool Database::put(const Attributed& attributed) {
    const Author& author = *attributed.author;
    Statement put(*handle_,
                  "INSERT OR REPLACE INTO author SELECT id, ?, ?, ?, ? FROM version WHERE id = ?");
    put.bind(author.program).bind(author.login).bind(author.user).bind(author.task);
    return put.bind(attributed.id).run();
}

bool Database::insert(const Version& version, std::uint64_t now) {
    bytes_ += kRowBytes + 2 * version.path.size();
    rows_added_ += 1;
    Statement put(*handle_, "INSERT OR REPLACE INTO version VALUES (?,?,?,?,?,?,?,?,?,?,NULL,?,0)");
    put.bind(version.id).bind(version.path).bind(version.number).bind(version.time);
    put.bind(totem::raw(version.node)).bind(static_cast<std::uint8_t>(version.source));
    put.bind(version.changes).bind(version.other);
    put.bind_copy(encode_state(as_stored(version.path, version.before)));
    put.bind_copy(encode_state(as_stored(version.path, version.after)));
    return put.bind(now).run();
}

bool Database::keep_content(const Version& version, const FileChange& replaced_by,
                            std::uint64_t now) {
    const Content& content = replaced_by.old->content;
    std::vector<std::byte> data(content.size());
    content.read(0, data);
    bytes_ += data.size();
    const std::uint64_t replaced_at = replaced_by.version.time;
    const bool lasting = replaced_at >= version.time + kLastingSeconds;
    Statement put(*handle_, "INSERT OR REPLACE INTO content VALUES (?, ?)");
    Statement mark(*handle_,
                   "UPDATE version SET content_bytes = ?, since = ?, lasting = ? WHERE id = ?");
    return put.bind(version.id).bind(data).run() &&
           mark.bind(data.size()).bind(now).bind(lasting ? 1U : 0U).bind(version.id).run();
}

// It reads all rows, so it waits until their number has grown by an eighth.
bool Database::prune_if_due(std::uint64_t now) {
    const auto pages = number_from(*handle_, "PRAGMA page_count");
    const auto free_pages = number_from(*handle_, "PRAGMA freelist_count");
    const auto page_bytes = number_from(*handle_, "PRAGMA page_size");
    if (!pages || !free_pages || !page_bytes) {
        return false;
    }
    const std::uint64_t used = (*pages - *free_pages) * *page_bytes;
    if (used <= retention_.bytes && rows_added_ < std::max(kPruneEveryRows, rows_ / 8) &&
        now >= pruned_at_ && now < pruned_at_ + kPruneEverySeconds) {
        return true;
    }
    std::vector<Kept> all;
    Statement row(*handle_,
                  "SELECT id, path, coalesce(content_bytes, 0), since, lasting, length(after) "
                  "FROM version ORDER BY id");
    while (row.step()) {
        const std::uint64_t id = row.number();
        const std::string path = row.text();
        all.push_back({id, std::hash<std::string>{}(path),
                       row.number() + kRowBytes + 2 * path.size(), row.number(), row.number() != 0,
                       row.number() != 0});
    }
    if (row.failed()) {
        return false;
    }
    scale_to(all, used);
    std::vector<std::uint64_t> expired = select_expired(all, retention_, now);
    std::ranges::sort(expired);
    rows_ = all.size() - expired.size();
    rows_added_ = 0;
    pruned_at_ = now;
    Statement remove(*handle_, "DELETE FROM version WHERE id = ?");
    return std::ranges::all_of(expired, [&](std::uint64_t id) { return remove.bind(id).run(); });
}

// ---- reading ------------------------------------------------------------------------------------

Database::Result<std::vector<std::uint64_t>> Database::search(const Search& search) {
    auto ids = search_ids(*handle_, search);
    if (!ids) {
        return std::unexpected{error("cannot be read")};
    }
    return std::move(*ids);
}

Database::Result<std::vector<std::uint64_t>> Database::inexact_ids(std::uint64_t since) {
    Statement row(*handle_, "SELECT id FROM version WHERE source != 0 AND since >= ?");
    std::vector<std::uint64_t> ids;
    for (row.bind(since); row.step();) {
        ids.push_back(row.number());
    }
    if (row.failed()) {
        return std::unexpected{error("cannot be read")};
    }
    return ids;
}

// Only the time of a change that this node saw says when it was recording.
Database::Result<std::uint64_t> Database::begins(std::uint64_t now) {
    Statement row(*handle_,
                  "SELECT CASE source WHEN 0 THEN time ELSE since END FROM version "
                  "WHERE source != 2 ORDER BY id LIMIT 1");
    const bool found = row.step();
    if (row.failed()) {
        return std::unexpected{error("cannot be read")};
    }
    return std::max(found ? row.number() : now, now - std::min(now, retention_.seconds));
}

Database::Result<std::optional<StoredVersion>> Database::first_of(Statement& row) const {
    const bool found = row.step();
    if (row.failed()) {
        return std::unexpected{error("cannot be read")};
    }
    return found ? std::optional(read_version(row)) : std::nullopt;
}

Database::Result<std::optional<StoredVersion>> Database::at(std::uint64_t id) {
    Statement row(*handle_, "SELECT * FROM version LEFT JOIN author USING (id) WHERE id = ?");
    return first_of(row.bind(id));
}

Database::Result<std::optional<StoredVersion>> Database::before(const std::string& path,
                                                                std::uint64_t id) {
    Statement row(*handle_,
                  "SELECT * FROM version LEFT JOIN author USING (id) "
                  "WHERE path = ? AND id < ? ORDER BY id DESC LIMIT 1");
    return first_of(row.bind(path).bind(id));
}

Database::Result<std::optional<StoredVersion>> Database::find(const std::string& path,
                                                              std::uint64_t number) {
    Statement row(*handle_,
                  "SELECT * FROM version LEFT JOIN author USING (id) "
                  "WHERE path = ? AND number = ?");
    return first_of(row.bind(path).bind(number));
}

Database::Result<Content> Database::content(const Version& version) {
    if (last_read_.digest() == version.after.digest) {
        return last_read_;
    }
    Statement row(*handle_, "SELECT data FROM content WHERE id = ?");
    const bool found = row.bind(version.id).step();
    if (row.failed()) {
        return std::unexpected{error("cannot be read")};
    }
    const std::vector<std::byte> bytes = found ? row.blob() : std::vector<std::byte>{};
    last_read_ = bytes.empty() ? Content{} : Content{}.written({{0, bytes}});
    if (last_read_.digest() != version.after.digest) {
        return std::unexpected{StoreError{StoreErrorKind::kFailed,
                                          path_ + ": the content of this version is damaged"}};
    }
    return last_read_;
}

}  // namespace cfs::file_history
