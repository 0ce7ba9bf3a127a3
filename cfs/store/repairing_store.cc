#include "cfs/store/repairing_store.h"

#include <algorithm>
#include <condition_variable>
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <utility>

#include "cfs/store/replacement.h"
#include "cfs/store/sqlite_open.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

using std::chrono::steady_clock;
using totem::Result;

constexpr std::chrono::seconds kCheckEvery{1};
constexpr std::chrono::seconds kMarkEvery{10};  // a new promise is synced with the next check
constexpr std::chrono::seconds kRetryEvery{10};
constexpr std::chrono::hours kScrubEvery{1};
constexpr std::array<const char*, 2> kSuffixes{"", "-wal"};

std::string mark_text(const StoreMark& mark) {
    return totem::text("operation {} in epoch {}", mark.position.index, mark.promise);
}

// Syncing a file that has grown also commits the filesystem's journal, so the log grows in steps.
// sqlite ignores the zeros. Returns whether any were added; on a full disk, commits report that.
bool extend_log(const std::string& path, std::int64_t size) {
    constexpr std::int64_t kStepBytesMax = 65536;
    // A larger write gets a larger unit of the page cache, which each commit would then dirty.
    static constexpr std::array<char, 4096> kZeros{};
    const totem::net::FileDescriptor log(::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
    const std::int64_t pages =
        std::min(size / 8 + std::ssize(kZeros), kStepBytesMax) / std::ssize(kZeros);
    std::int64_t added = 0;
    while (added<pages&& ::write(log.get(), kZeros.data(), kZeros.size())> 0) {
        ++added;
    }
    return added > 0;
}

}  // namespace

RepairingStore::RepairingStore(SqliteOptions options, Report report)
    : options_(std::move(options)), report_(std::move(report)), mark_file_(options_.path) {}

RepairingStore::~RepairingStore() {
    thread_ = {};
    if (!store_) {
        return;
    }
    retry_at_.reset();
    check(false);
    const bool whole = damage_.empty() && store_->writable();
    if (store_ && !damage_.empty()) {
        store_->abandon();
    }
    store_.reset();
    if (whole) {
        const bool closed = !sqlite::exists(options_.path + "-wal");
        note_mark(mark_file_.write({mark_, closed}) && mark_file_.sync());
    }
}

// ---- the start ----------------------------------------------------------------------------------

Result<void, StoreError> RepairingStore::open_checked(
    const std::optional<MarkFile::Content>& marked, bool in_cluster, State& state,
    Promise& promise) {
    const auto damaged = [this](const std::string& why) {
        return StoreError{StoreErrorKind::kDamaged, options_.path + ": damaged: " + why};
    };
    // Outside a cluster, deleting the database resets the node.
    const bool missing = !sqlite::exists(options_.path);
    if (missing && in_cluster && marked && marked->mark.promise != 0) {
        return std::unexpected{damaged("it is missing")};
    }
    SqliteOptions unsynced = options_;
    unsynced.sync_later = true;
    auto opened = SqliteStore::open(unsynced, state, promise);
    if (!opened) {
        // The mark proves that this version had its database here.
        const bool header = opened.error().kind == StoreErrorKind::kNotOurs ||
                            opened.error().kind == StoreErrorKind::kNewer;
        return std::unexpected{header && marked && in_cluster ? damaged("its header is invalid")
                                                              : opened.error()};
    }
    store_ = std::move(*opened);
    if (!in_cluster && lacks_files(state, promise)) {
        return std::unexpected{damaged("the files have not been fetched from the other nodes yet")};
    }
    const StoreMark found = mark_of(promise, state.position());
    if (missing || !marked || found >= marked->mark) {
        return {};
    }
    const std::string older =
        "it ends with " + mark_text(found) + ", but had reached " + mark_text(marked->mark);
    if (!in_cluster && marked->closed) {
        report_({StoreEvent::Kind::kWarning, options_.path + " was replaced by a copy: " + older});
        return {};
    }
    // A member's copy from before its first promise has no record that could note the loss.
    if (state.position().index == 0 || (in_cluster && promise.epoch == 0)) {
        return std::unexpected{damaged(older)};
    }
    promise =
        promise_after_accepting(promise, marked->mark.promise,
                                in_cluster ? std::optional(marked->mark.position) : std::nullopt);
    damage_ = options_.path + " is older than it was: " + older;
    older_ = true;
    return {};
}

Result<void, StoreError> RepairingStore::open(bool in_cluster, State& state, Promise& promise) {
    const auto marked = mark_file_.read();
    if (!marked && sqlite::exists(mark_file_.path())) {
        report_({StoreEvent::Kind::kWarning, mark_file_.path() + " is invalid, and is ignored"});
    }
    auto opened = open_checked(marked, in_cluster, state, promise);
    if (!opened && opened.error().kind == StoreErrorKind::kDamaged && in_cluster) {
        damage_ = std::exchange(opened, {}).error().text;
        state = State{};
        promise = promise_after_damage(marked ? std::optional(marked->mark) : std::nullopt);
    }
    stored_ = StoredState(content_of(state, promise));
    mark_ = mark_of(promise, state.position());
    if (const auto repaired = repair_if_damaged();
        !repaired && repaired.error().kind != StoreErrorKind::kNoSpace) {
        opened = repaired;
    }
    if (!opened && store_) {
        store_->abandon();
        store_.reset();
    }
    take_stamps();
    // A mark that lags is safe, so a usual start leaves the syncs to the thread.
    if (opened && (!marked || mark_ < marked->mark)) {
        sync_opened();
    }
    return opened;
}

// Makes durable what the start has read, and then marks it. The next commit reports a failure.
void RepairingStore::sync_opened() {
    if (!damage_.empty() || !store_->writable() || std::exchange(opened_synced_, true)) {
        return;
    }
    if (const auto synced = store_->make_durable(); !synced) {
        report_({StoreEvent::Kind::kWarning, synced.error().text});
    } else {
        note_mark(mark_file_.write({mark_}) && sqlite::sync_file(mark_file_.path()));
    }
    compare_stamps();
}

// ---- the store's contract -----------------------------------------------------------------------

Result<Store::Loaded, StoreError> RepairingStore::load() {
    const std::scoped_lock lock(mutex_);
    return stored_.load();
}

Result<Store::Committed, StoreError> RepairingStore::commit(const Batch& batch) {
    const std::scoped_lock lock(mutex_);
    const StoreMark next =
        mark_of(batch.promise ? *batch.promise : stored_.promise(), stored_.position_after(batch));
    if (next < mark_) {
        mark_file_.close();
    }
    auto committed = change([&]() -> Result<Committed, StoreError> {
        // An adopted history can be shorter, and the mark must never be ahead.
        if (next < mark_ && !(mark_file_.write({next}) && mark_file_.sync())) {
            return std::unexpected{sqlite::system_error(mark_file_.path(), "cannot be written")};
        }
        return store_->commit(batch);
    });
    if (committed) {
        stored_.apply(batch);
        mark_ = next;
        note_mark(mark_file_.write({mark_}));
    }
    return committed;
}

Result<std::vector<AsideHead>, StoreError> RepairingStore::asides() {
    const std::scoped_lock lock(mutex_);
    if (!store_) {
        return std::unexpected{StoreError{StoreErrorKind::kDamaged, damage_}};
    }
    return store_->asides();
}

Result<Aside, StoreError> RepairingStore::read_aside(std::uint64_t id) {
    const std::scoped_lock lock(mutex_);
    if (!store_) {
        return std::unexpected{StoreError{StoreErrorKind::kDamaged, damage_}};
    }
    return store_->read_aside(id);
}

Result<Store::Committed, StoreError> RepairingStore::drop_aside(std::uint64_t id) {
    const std::scoped_lock lock(mutex_);
    return change([&] { return store_->drop_aside(id); });
}

// A write counts only if the files were in their place before and after it.
Result<Store::Committed, StoreError> RepairingStore::change(const Change& write) {
    constexpr int kAttempts = 3;
    suspect_ = compare_stamps() || suspect_;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        if (const auto repaired = repair_if_damaged(); !repaired) {
            return std::unexpected{repaired.error()};
        }
        if (store_->disk_full()) {
            stamps_.back() = {};  // it is opened anew, with a new log
        }
        auto result = write();
        if (!result && result.error().kind == StoreErrorKind::kDamaged) {
            damage_ = result.error().text;
        }
        const std::int64_t log_bytes = stamps_.back().size;
        compare_stamps();
        if (result && damage_.empty() && stamps_.back().size > log_bytes &&
            extend_log(options_.path + "-wal", stamps_.back().size)) {
            compare_stamps();
        }
        if (result) {
            reserve_room();
        }
        if (damage_.empty()) {
            return result;
        }
    }
    return std::unexpected{
        StoreError{StoreErrorKind::kFailed, damage_ + ", again after each repair"}};
}

// Rewriting the same files, as HA does, needs no room once the log and the history have their full
// size. This takes that room in advance, without writing to it, so that a disk which fills soon
// after the start stops nothing. Each checkpoint frees the database's part again. If the filesystem
// cannot reserve room, commits report a full disk.
void RepairingStore::reserve_room() {
    constexpr std::int64_t kLogBytes = std::int64_t{5} << 20U;
    constexpr std::int64_t kGrowthBytes = std::int64_t{1} << 20U;
    if (!damage_.empty() || stamps_.front().modified == reserved_at_) {
        return;
    }
    // The last free bytes are left to whatever needs them first.
    struct statvfs disk {};
    if (::fstatvfs(descriptor(), &disk) == 0 &&
        std::cmp_greater(disk.f_bavail * disk.f_frsize, 2 * (kLogBytes + kGrowthBytes))) {
        const totem::net::FileDescriptor log(
            ::open((options_.path + "-wal").c_str(), O_WRONLY | O_CLOEXEC));
        ::fallocate(log.get(), FALLOC_FL_KEEP_SIZE, 0, kLogBytes);
        ::fallocate(descriptor(), FALLOC_FL_KEEP_SIZE, stamps_.front().size, kGrowthBytes);
        compare_stamps();
        reserved_at_ = stamps_.front().modified;
    }
}

int RepairingStore::descriptor() {
    if (!cached_) {
        cached_.emplace(::open(options_.path.c_str(), O_RDWR | O_CLOEXEC));
    }
    return cached_->get();
}

// ---- damage -------------------------------------------------------------------------------------

void RepairingStore::take_stamps() {
    for (std::size_t i = 0; i < stamps_.size(); ++i) {
        struct stat info {};
        ::stat((options_.path + kSuffixes[i]).c_str(), &info);
        stamps_[i] = {info.st_ino, info.st_size,
                      std::chrono::seconds(info.st_mtim.tv_sec) +
                          std::chrono::nanoseconds(info.st_mtim.tv_nsec)};
    }
}

// Notes a file that is gone or shorter as damage. Returns whether one was written to.
bool RepairingStore::compare_stamps() {
    const auto before = stamps_;
    take_stamps();
    bool written = false;
    for (std::size_t i = 0; i < stamps_.size() && damage_.empty(); ++i) {
        const bool log_at_limit = i == 1 && stamps_[i].size >= sqlite::kLogBytesKept;
        if (before[i].inode != 0 && stamps_[i].inode != before[i].inode) {
            damage_ = options_.path + kSuffixes[i] + " was deleted or replaced";
        } else if (stamps_[i].size < before[i].size && !log_at_limit) {
            damage_ = options_.path + kSuffixes[i] + " was truncated";
        }
        written = written || stamps_[i].modified != before[i].modified;
    }
    return written;
}

void RepairingStore::check(bool scrub, const std::stop_token& stop) {
    std::unique_lock lock(mutex_);
    mark_file_.close();
    suspect_ = compare_stamps() || suspect_;
    sync_opened();
    if ((scrub || suspect_) && damage_.empty() && store_->writable()) {
        this->scrub(lock, stop);
    }
    if (!retry_at_ || steady_clock::now() >= *retry_at_) {
        std::ignore = repair_if_damaged();  // it reports a failure
    }
}

// After a checkpoint, the file alone has everything, and stays as it is until the next one.
void RepairingStore::scrub(std::unique_lock<std::mutex>& lock, const std::stop_token& stop) {
    const bool was_suspect = std::exchange(suspect_, false);
    auto checked = store_->checkpoint();
    compare_stamps();
    if (checked && damage_.empty()) {
        ::posix_fadvise(descriptor(), 0, 0, POSIX_FADV_DONTNEED);  // read the disk
        const Loaded expected = stored_.load();
        const std::uint64_t repairs = repairs_;
        store_->hold_checkpoints(true);
        lock.unlock();
        checked = verify_database(options_.path, expected, stop);
        lock.lock();
        if (repairs != repairs_ || !store_) {
            return;
        }
        store_->hold_checkpoints(false);
    }
    if (stop.stop_requested()) {
        suspect_ = suspect_ || was_suspect;
    } else if (!checked && checked.error().kind == StoreErrorKind::kDamaged) {
        damage_ = checked.error().text;
    } else if (!checked) {
        report_(
            {StoreEvent::Kind::kWarning, "the database was not checked: " + checked.error().text});
    }
}

Result<void, StoreError> RepairingStore::repair_if_damaged() {
    if (damage_.empty()) {
        return {};
    }
    const auto replaced = replace_database(options_, stored_.load(), store_);
    if (!replaced) {
        if (!std::exchange(retry_at_, steady_clock::now() + kRetryEvery)) {
            report_({StoreEvent::Kind::kNotRepaired,
                     damage_ + ". It cannot be repaired: " + replaced.error().text});
        }
        return std::unexpected{replaced.error()};
    }
    ++repairs_;
    retry_at_.reset();
    cached_.reset();
    mark_file_.close();
    suspect_ = false;
    take_stamps();
    note_mark(mark_file_.write({mark_}) && sqlite::sync_file(mark_file_.path()));
    if (std::exchange(older_, false)) {
        report_({StoreEvent::Kind::kOlder, std::exchange(damage_, {})});
        return {};
    }
    const char* how = lost_position(stored_.promise()) && stored_.position_after({}).index == 0
                          ? ". A new database gets the files from the other nodes. "
                          : ". The database was rewritten from memory. ";
    report_({StoreEvent::Kind::kRepaired, std::exchange(damage_, {}) + how + *replaced});
    return {};
}

// A mark that lags is safe, so writes go on.
void RepairingStore::note_mark(bool written) {
    if (!std::exchange(mark_failed_, !written) && !written) {
        report_({StoreEvent::Kind::kWarning,
                 sqlite::system_error(mark_file_.path(), "cannot be written").text});
    }
}

// ---- the thread ---------------------------------------------------------------------------------

void RepairingStore::start() {
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
    ::pthread_setname_np(thread_.native_handle(), "cfsd-scrub");
}

void RepairingStore::run(const std::stop_token& stop) {
    std::condition_variable_any timer;
    auto scrub_at = steady_clock::now() + kScrubEvery;
    auto sync_at = steady_clock::now();
    StoreMark synced;
    std::unique_lock lock(mutex_);
    while (!timer.wait_for(lock, stop, kCheckEvery, [&] { return stop.stop_requested(); })) {
        const StoreMark mark = mark_;
        lock.unlock();
        const auto now = steady_clock::now();
        if (mark != synced && (mark.promise != synced.promise || now >= sync_at) &&
            mark_file_.sync()) {
            synced = mark;
            sync_at = now + kMarkEvery;
        }
        const bool due = now >= scrub_at;
        scrub_at = due ? now + kScrubEvery : scrub_at;
        check(due, stop);
        lock.lock();
    }
}

}  // namespace cfs
