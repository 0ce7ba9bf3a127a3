#include "cfs/store/sqlite_open.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <unistd.h>

#include "cfs/store/log_check.h"
#include "cfs/store/sqlite_quota.h"
#include "cfs/store/sqlite_rows.h"
#include "cfs/store/sqlite_store.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/net/file_descriptor.h"

namespace cfs::sqlite {

namespace {

// Of the header of a sqlite database: where our words stand, big-endian.
constexpr std::size_t kHeaderBytes = 100;
using Header = std::array<unsigned char, kHeaderBytes>;
constexpr std::size_t kWriteVersionAt = 18;
constexpr std::size_t kUserVersionAt = 60;
constexpr std::size_t kApplicationIdAt = 68;
// NOLINTNEXTLINE(bugprone-string-constructor): its zero at the end belongs to it
constexpr std::string_view kMagic{"SQLite format 3", 16};

bool means_full(int error) { return error == ENOSPC || error == EDQUOT; }

// Whether the disk refuses another file beside `path`.
bool no_room_for(const std::string& path) {
    const std::string probe = path + ".probe";
    const bool full = !create_private_file(probe) && means_full(errno);
    ::unlink(probe.c_str());
    return full;
}

std::uint32_t word_at(const Header& header, std::size_t at) {
    std::uint32_t word = 0;
    for (std::size_t i = 0; i < sizeof word; ++i) {
        word = word << 8U | header[at + i];
    }
    return word;
}

totem::Result<void, StoreError> check_header(const Header& header, const std::string& path) {
    const bool sqlite = std::memcmp(header.data(), kMagic.data(), kMagic.size()) == 0;
    if (!sqlite || word_at(header, kApplicationIdAt) != kApplicationId) {
        return std::unexpected{StoreError{StoreErrorKind::kNotOurs,
                                          path + ": not made by this program, left as it is"}};
    }
    const std::uint32_t format = word_at(header, kUserVersionAt);
    if (format > kJournalFormat) {
        return std::unexpected{StoreError{
            StoreErrorKind::kNewer,
            totem::text("{}: made by a later version (format {}), left as it is", path, format)}};
    }
    if (header[kWriteVersionAt] > 2) {  // sqlite would open it for reading only
        return std::unexpected{
            StoreError{StoreErrorKind::kDamaged, path + ": damaged: its header is invalid"}};
    }
    return {};
}

// Read without sqlite, which might write to what is not ours (recovery, rollback).
totem::Result<void, StoreError> check_ours(const std::string& path) {
    const totem::net::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.valid()) {
        return std::unexpected{system_error(path, "cannot be read")};
    }
    // What another process is writing would look damaged.
    struct flock lock {};
    lock.l_type = F_WRLCK;
    if (::fcntl(file.get(), F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK) {
        return std::unexpected{
            StoreError{StoreErrorKind::kInUse, path + ": cannot be opened: database is locked"}};
    }
    Header header{};
    const ssize_t got = ::pread(file.get(), header.data(), header.size(), 0);
    if (got < 0) {
        const auto kind = errno == EIO ? StoreErrorKind::kDamaged : StoreErrorKind::kFailed;
        return std::unexpected{StoreError{kind, system_error(path, "cannot be read").text}};
    }
    return check_header(got == std::ssize(header) ? header : Header{}, path);
}

// sqlite reports a full disk as "unable to open" or as an I/O error, unless a write found it full.
StoreError open_error(const Database& database, const std::string& path, std::string_view what) {
    StoreError error = store_error(database, path, what);
    if (database && error.kind == StoreErrorKind::kFailed) {
        // Where it cannot create a file, sqlite tries to read it, and then reports that failure.
        const bool full =
            means_full(sqlite3_system_errno(database.get())) ||
            ((sqlite3_errcode(database.get()) & 0xFF) == SQLITE_CANTOPEN && no_room_for(path));
        error.kind = full ? StoreErrorKind::kNoSpace : error.kind;
    }
    return error;
}

// Small pages: most changes are a row of a hundred bytes, and a page is what is written for it.
// The file is synced once, when it is complete.
constexpr const char* kNewDatabase =
    "PRAGMA synchronous = OFF;"
    "PRAGMA page_size = 1024;"
    "PRAGMA application_id = 1364546132;"
    "PRAGMA user_version = 3;"
    "PRAGMA journal_mode = WAL;";
static_assert(kApplicationId == 1364546132 && kStoreFormat == 3);

// Exclusive first: then WAL needs no shared memory, and nobody else gets in. 4096 pages of log are
// 4 MiB, written over the same place again and again. Debian's sqlite overwrites what is deleted
// with zeros; FAST does so where it costs no page more, not in the pages that a file's content
// leaves.
constexpr const char* kOpened =
    "PRAGMA locking_mode = EXCLUSIVE;"
    "PRAGMA journal_mode = WAL;"
    "PRAGMA synchronous = FULL;"
    "PRAGMA wal_autocheckpoint = 4096;"
    "PRAGMA journal_size_limit = 8388608;"
    "PRAGMA secure_delete = FAST;"
    "PRAGMA trusted_schema = OFF;"
    "BEGIN IMMEDIATE; COMMIT;";
static_assert(kCheckpointFrames == 4096 && kLogBytesKept == 8388608);

// Beside its place, then renamed: a crash leaves no half-made database there.
totem::Result<void, StoreError> create(const std::string& path) {
    // sqlite would put a log that is left over into whatever database it finds beside it.
    if (::access((path + "-wal").c_str(), F_OK) == 0) {
        return std::unexpected{StoreError{
            StoreErrorKind::kDamaged,
            path + ": damaged: the database is missing, but its log " + path + "-wal exists"}};
    }
    const std::string fresh = path + ".new";
    for (const char* suffix : {"", "-wal", "-shm", "-journal"}) {
        ::unlink((fresh + suffix).c_str());
    }
    if (!create_private_file(fresh)) {
        return std::unexpected{system_error(fresh, "cannot be created")};
    }
    Database database = open_handle(fresh, SQLITE_OPEN_READWRITE);
    if (!execute(database, kNewDatabase) || !create_tables(database)) {
        return std::unexpected{open_error(database, fresh, "cannot be created")};
    }
    database.reset();  // puts the log into the database
    if (!sync_file(fresh)) {
        return std::unexpected{system_error(fresh, "cannot be synced to disk")};
    }
    if (std::rename(fresh.c_str(), path.c_str()) != 0 || !totem::host::sync_directory_of(path)) {
        return std::unexpected{system_error(path, "cannot be put in place")};
    }
    return {};
}

// What was read back from the log may be in the system's memory only: its writer may have been
// killed before it was synced, or a sync may have failed, after which the system takes what it
// could not write for written. So all of it is written and synced once more before anybody counts
// on it, over the same bytes, which does no harm to those that are on the disk already. What
// checkpoints have copied into the database needs no such thing: until its sync has succeeded it is
// in the log too, and is copied again. Returns sqlite's result code.
int write_log_again(sqlite3* database) {
    sqlite3_file* log = nullptr;
    int code = sqlite3_file_control(database, "main", SQLITE_FCNTL_JOURNAL_POINTER,
                                    static_cast<void*>(&log));
    if (code != SQLITE_OK || log == nullptr || log->pMethods == nullptr) {
        return code;  // SQLITE_OK: there is none
    }
    const sqlite3_io_methods& file = *log->pMethods;
    sqlite3_int64 size = 0;
    code = file.xFileSize(log, &size);
    // sqlite's own pieces are no larger than a page, and what is below takes less than 128 KiB.
    std::vector<std::byte> piece(std::size_t{64} * 1024);
    for (sqlite3_int64 at = 0; at < size && code == SQLITE_OK;) {
        const auto left = static_cast<std::size_t>(size - at);
        const int bytes = static_cast<int>(std::min(piece.size(), left));
        code = file.xRead(log, piece.data(), bytes, at);
        code = code == SQLITE_OK ? file.xWrite(log, piece.data(), bytes, at) : code;
        at += bytes;
    }
    return size == 0 || code != SQLITE_OK ? code : file.xSync(log, SQLITE_SYNC_FULL);
}

}  // namespace

bool exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

StoreError store_error(const Database& database, const std::string& path, std::string_view what) {
    StoreError error = error_of(database, path, what);
    const int code = database ? sqlite3_extended_errcode(database.get()) : SQLITE_NOMEM;
    if (code == SQLITE_ERROR || (code & 0xFF) == SQLITE_CONSTRAINT || code == SQLITE_IOERR_READ ||
        code == SQLITE_IOERR_SHORT_READ || code == SQLITE_IOERR_CORRUPTFS) {
        error.kind = StoreErrorKind::kDamaged;
    }
    return error;
}

bool has_our_header(const Database& database) {
    sqlite3_file* file = nullptr;
    sqlite3_file_control(database.get(), "main", SQLITE_FCNTL_FILE_POINTER,
                         static_cast<void*>(&file));
    Header header{};
    return file != nullptr && file->pMethods != nullptr &&
           file->pMethods->xRead(file, header.data(), kHeaderBytes, 0) == SQLITE_OK &&
           check_header(header, {});
}

Database open_handle(const std::string& path, int flags) {
    treat_quota_as_full_disk();
    sqlite3* handle = nullptr;
    sqlite3_open_v2(path.c_str(), &handle, flags | SQLITE_OPEN_NOMUTEX, nullptr);
    if (handle != nullptr) {
        sqlite3_extended_result_codes(handle, 1);
    }
    return Database(handle);
}

Database open_read_only(const std::string& path, const char* parameters) {
    std::string uri = "file:";
    for (const char c : path) {
        uri += c == '%' ? "%25" : c == '?' ? "%3F" : c == '#' ? "%23" : std::string(1, c);
    }
    return open_handle(uri + '?' + parameters, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI);
}

StoreError system_error(const std::string& path, std::string_view what) {
    const StoreErrorKind kind =
        means_full(errno) ? StoreErrorKind::kNoSpace : StoreErrorKind::kFailed;
    // NOLINTNEXTLINE(concurrency-mt-unsafe): glibc's is safe
    return {kind, path + ": " + std::string(what) + ": " + std::strerror(errno)};
}

bool sync_file(const std::string& path) {
    return totem::host::sync_path(path) && totem::host::sync_directory_of(path);
}

bool create_private_file(const std::string& path) {
    return totem::net::FileDescriptor(
               ::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600))
        .valid();
}

totem::Result<Database, StoreError> open_for_writing(const std::string& path, bool accept_cut_log) {
    if (!exists(path)) {
        if (errno != ENOENT) {
            return std::unexpected{system_error(path, "cannot be accessed")};
        }
        if (const auto created = create(path); !created) {
            return std::unexpected{created.error()};
        }
    }
    if (const auto ours = check_ours(path); !ours) {
        return std::unexpected{ours.error()};
    }
    if (const LogCheck log = check_log(path + "-wal"); log.damaged && !accept_cut_log) {
        return std::unexpected{StoreError{
            StoreErrorKind::kDamaged,
            totem::text("{}-wal: damaged: frame {} is invalid, and later transactions follow it",
                        path, log.frames + 1)}};
    }
    Database database = open_handle(path, SQLITE_OPEN_READWRITE);
    if (!database || !execute(database, kOpened)) {
        return std::unexpected{open_error(database, path, "cannot be opened")};
    }
    return database;
}

totem::Result<void, StoreError> make_durable(Database& database, const std::string& path) {
    errno = 0;
    // A copy-on-write filesystem needs room even to write the same bytes again.
    if (const int code = write_log_again(database.get());
        code != SQLITE_OK || !totem::host::sync_directory_of(path)) {
        const bool full = code == SQLITE_FULL || means_full(errno);
        return std::unexpected{StoreError{
            full ? StoreErrorKind::kNoSpace : StoreErrorKind::kFailed,
            path + "-wal: cannot be written and synced, so its content may not be on disk"}};
    }
    return {};
}

totem::Result<Database, StoreError> open_for_reading(const std::string& path) {
    const bool stored = exists(path);
    Database database = !stored                 ? open_handle(":memory:", SQLITE_OPEN_READWRITE)
                        : exists(path + "-wal") ? open_handle(path, SQLITE_OPEN_READWRITE)
                                                : open_read_only(path, "immutable=1");
    if (!database ||
        !execute(database, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA trusted_schema = OFF;") ||
        (!stored && !create_tables(database))) {
        return std::unexpected{error_of(database, path, "cannot be opened")};
    }
    return database;
}

}  // namespace cfs::sqlite
