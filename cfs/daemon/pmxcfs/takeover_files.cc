#include "cfs/daemon/pmxcfs/takeover_files.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cfs/backup/pmxcfs_reader.h"
#include "cfs/backup/tree_stream.h"
#include "cfs/core/replica/histories/lineage.h"
#include "cfs/core/tree/cluster_id.h"
#include "cfs/core/tree/ha_status.h"
#include "cfs/store/backups.h"
#include "cfs/store/sqlite_open.h"
#include "cfs/store/sqlite_store.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/process/read_file.h"

namespace cfs {

using totem::net::FileDescriptor;

namespace {

bool path_exists(const std::string& path) {
    struct stat info {};
    return ::lstat(path.c_str(), &info) == 0;
}

totem::Result<void> unless(bool done, const std::string& path, std::string_view what) {
    return done ? totem::Result<void>{} : std::unexpected{sqlite::system_error(path, what).text};
}

// A missing file is no failure.
bool move_durably(const std::string& from, const std::string& to) {
    return !path_exists(from) ||
           (std::rename(from.c_str(), to.c_str()) == 0 && totem::host::sync_directory_of(to) &&
            totem::host::sync_directory_of(from));
}

totem::Result<void> unlink_durably(const std::string& path) {
    return unless(
        !path_exists(path) || (::unlink(path.c_str()) == 0 && totem::host::sync_directory_of(path)),
        path, "cannot be removed");
}

// A line of the note of an unfinished stop: inode number, size and mtime, then the ctime.
std::string identity_of(const std::string& path) {
    struct stat info {};
    ::stat(path.c_str(), &info);
    std::ostringstream text;
    text << info.st_ino << ',' << info.st_size << ',' << info.st_mtim.tv_sec << ','
         << info.st_mtim.tv_nsec << ' ' << info.st_ctim.tv_sec << ',' << info.st_ctim.tv_nsec
         << '\n';
    return text.str();
}

// HA's manager replaces its queue of commands in each round, also while that is empty.
bool is_empty_ha_queue(std::string_view path, const Entry& file) {
    return file.content.size() == 0 &&
           (path == "/ha/crm_commands" || path.starts_with("/ha/crm_commands.tmp."));
}

std::string fingerprint_text(const TreeView& tree, bool with_empty_queue) {
    Digest sum;
    tree.visit_entries(kRootInode, [&](const EntryRef& entry) {
        const std::string path = tree.path_of(entry->inode);
        if (entry->is_directory() && !names_a_lock(path)) {
            sum += Hasher().text(path).number(type_code(*entry)).finish();
        } else if (!entry->is_directory() && !is_ha_status(path) &&
                   (with_empty_queue || !is_empty_ha_queue(path, *entry))) {
            sum += entry->digest;
        }
        return true;
    });
    return hex_of(sum);
}

}  // namespace

bool is_untouched(const TreeView& tree) {
    constexpr std::uint64_t kVersionsOfId = 2;
    return !has_more_than_id(tree) &&
           tree.version() <= 1 + kVersionsOfId * (tree.summary().inodes - 1);
}

std::string fingerprint_of(const TreeView& tree) { return fingerprint_text(tree, false); }

std::string stored_fingerprint_of(const TreeView& tree) { return fingerprint_text(tree, true); }

AfterStop compare_stop_notes(std::string_view noted, std::string_view present) {
    const std::string_view record = present.substr(0, present.find('\n') + 1);
    if (noted == present || std::ranges::count(noted, '\n') != 2 || !noted.starts_with(record)) {
        return AfterStop::kNothing;
    }
    const std::string_view before_ctime = present.substr(0, present.rfind(' ') + 1);
    return noted.starts_with(before_ctime) ? AfterStop::kTouched : AfterStop::kWritten;
}

TakeoverFiles::TakeoverFiles(const CommandLine& line)
    : database_(line.database_path()),
      directory_(std::filesystem::path(database_).parent_path()),
      backups_(line.backup_directory()),
      config_db_(directory_ + "/config.db"),
      record_(directory_ + "/pmxcfs-takeover"),
      staged_(directory_ + "/pmxcfs-import.db"),
      stop_(record_ + ".stopped"),
      unfinished_(std::filesystem::path(line.backlog_path()).replace_extension(".unfinished")),
      stored_unfinished_(record_ + ".unfinished"),
      proxmox_(line.database.empty() ? line.root + "/usr/bin/pmxcfs.distrib" : "") {}

// A log alone is what is left of a database, unless an interrupted import was moving both away.
bool TakeoverFiles::has_database() const {
    return path_exists(database_) || (path_exists(database_ + "-wal") && !has_staged());
}

bool TakeoverFiles::has_mark() const { return path_exists(database_ + ".mark"); }

// --database may name a database of cfsd's own that is called config.db.
bool TakeoverFiles::has_config_db() const {
    return path_exists(config_db_) && database_ != config_db_;
}

bool TakeoverFiles::is_config_db(const std::string& path) const {
    const std::filesystem::path other = std::filesystem::absolute(path);
    std::error_code error;
    return database_ != config_db_ && other.filename() == "config.db" &&
           std::filesystem::equivalent(other.parent_path(), directory_, error);
}

// A second database beside cfs.db, such as a copy, leaves config.db to that one.
bool TakeoverFiles::wants_export() const {
    const std::string usual = directory_ + "/cfs.db";
    return database_ != config_db_ && (database_ == usual || !path_exists(usual)) &&
           (path_exists(config_db_) || path_exists(record_) || path_exists(proxmox_));
}

TakeoverFiles::Found TakeoverFiles::identify(std::optional<TakeoverRecord>& record) const {
    if (!has_config_db()) {
        return Found::kNothing;
    }
    const std::string present = stamp();
    if (record && present == record->stamp) {
        return Found::kKnown;
    }
    // pmxcfs rewrites the files even if it changes nothing, and so does a copy.
    const auto read = read_pmxcfs_database(config_db_);
    if (!read) {
        std::error_code error;
        return std::filesystem::is_empty(config_db_, error) ? Found::kEmpty : Found::kDamaged;
    }
    const std::string digest = hex_of(read->state.tree().summary().digest);
    if (!record || (digest != record->digest && digest != record->exported)) {
        return has_more_than_id(read->state.tree()) ? Found::kForeign : Found::kEmpty;
    }
    record->event = digest == record->digest ? record->event : "exported";
    record->digest = digest;
    record->stamp = present;
    return Found::kKnown;
}

bool TakeoverFiles::has_staged() const { return path_exists(staged_); }

totem::Result<void> TakeoverFiles::lock() {
    lock_ = FileDescriptor(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return unless(lock_.valid() && ::flock(lock_.get(), LOCK_EX) == 0, directory_,
                  "cannot be locked");
}

totem::Result<void> TakeoverFiles::exclude_pmxcfs(FileDescriptor& held) const {
    constexpr int kFlags = O_RDONLY | O_CLOEXEC | O_NONBLOCK;
    held = FileDescriptor(::open((directory_ + "/.pmxcfs.lockfile").c_str(), kFlags));
    if (held.valid() && ::flock(held.get(), LOCK_SH | LOCK_NB) != 0) {
        return std::unexpected{"pmxcfs is running and holds " + config_db_ +
                               ": stop it on all nodes first (systemctl stop pve-cluster)"};
    }
    return {};
}

totem::Result<void> TakeoverFiles::check_unused() const {
    const FileDescriptor file(::open(config_db_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    struct flock holder {};
    // With a write-ahead log, which pmxcfs uses, a writer's lock looks like a reader's.
    holder.l_type = path_exists(config_db_ + "-wal") ? F_WRLCK : F_RDLCK;
    if (file.valid() && ::fcntl(file.get(), F_GETLK, &holder) == 0 && holder.l_type != F_UNLCK) {
        return std::unexpected{totem::text("process {}, pmxcfs or sqlite3, holds {}: stop it first",
                                           holder.l_pid, config_db_)};
    }
    return {};
}

std::string TakeoverFiles::stamp() const {
    std::ostringstream text;
    for (const std::string& path : {config_db_, config_db_ + "-wal"}) {
        struct stat info {};
        ::stat(path.c_str(), &info);
        text << info.st_ino << ',' << info.st_size << ',' << info.st_mtim.tv_sec << '.'
             << info.st_mtim.tv_nsec << ';';
    }
    return text.str();
}

std::optional<TakeoverRecord> TakeoverFiles::read_record() const {
    if (!path_exists(record_)) {
        return std::nullopt;
    }
    const auto text = totem::process::read_file(record_);
    const auto field = [&](const std::string& name) {
        const std::size_t found = text ? text->find('\n' + name + '=') : std::string::npos;
        const std::size_t start = found + name.size() + 2;
        return found == std::string::npos ? std::string()
                                          : text->substr(start, text->find('\n', start) - start);
    };
    return TakeoverRecord{field("event"), field("digest"), field("stamp"), field("exported")};
}

totem::Result<void> TakeoverFiles::write_record(const TakeoverRecord& record) const {
    const std::string text =
        "# What cfsd has seen of config.db, so that it imports it only once. See cfsd(8).\nevent=" +
        record.event + "\ndigest=" + record.digest + "\nstamp=" + record.stamp +
        "\nexported=" + record.exported + '\n';
    errno = totem::host::replace_durably(record_, text, {.mode = 0600}).error_or(0);
    return unless(errno == 0, record_, "cannot be written");
}

totem::Result<void> TakeoverFiles::remove_record() const { return unlink_durably(record_); }

totem::Result<void> TakeoverFiles::record_stop(const TreeView& tree) const {
    errno = totem::host::replace_durably(stop_, stored_fingerprint_of(tree), {.mode = 0600})
                .error_or(0);
    return unless(errno == 0, stop_, "cannot be written");
}

std::string TakeoverFiles::recorded_stop() const {
    const auto text = totem::process::read_file(stop_);
    return text ? *text : "";
}

totem::Result<void> TakeoverFiles::record_unfinished_stop() const {
    std::ofstream file(unfinished_);
    file << identity_of(record_) << identity_of(config_db_) << std::flush;
    return unless(file.good(), unfinished_, "cannot be written");
}

totem::Result<void> TakeoverFiles::store_unfinished_stop() const {
    const auto text = totem::process::read_file(unfinished_);
    errno =
        text ? totem::host::replace_durably(stored_unfinished_, *text, {.mode = 0600}).error_or(0)
             : 0;
    return unless(errno == 0, stored_unfinished_, "cannot be written");
}

AfterStop TakeoverFiles::after_unfinished_stop() const {
    const auto text =
        totem::process::read_file(path_exists(unfinished_) ? unfinished_ : stored_unfinished_);
    return text ? compare_stop_notes(*text, identity_of(record_) + identity_of(config_db_))
                : AfterStop::kNothing;
}

// The directory is synced before the database or the record changes.
totem::Result<void> TakeoverFiles::forget_stop() const {
    for (const std::string& path : {stop_, unfinished_, stored_unfinished_}) {
        if (path_exists(path) && ::unlink(path.c_str()) != 0) {
            return unless(false, path, "cannot be removed");
        }
    }
    return {};
}

totem::Result<void> TakeoverFiles::stage(State& imported) const {
    remove_staged();
    totem::Result<void> done;
    if (auto store = SqliteStore::open({staged_, backups_}); !store) {
        done = std::unexpected{store.error().text};
    } else if (const auto committed = (*store)->commit(imported.take_batch()); !committed) {
        done = std::unexpected{committed.error().text};
    }
    // Closing has moved the log into the database, unless the disk refused.
    if (done && path_exists(staged_ + "-wal")) {
        done = std::unexpected{staged_ + ": cannot be written: is the disk full?"};
    }
    done = done ? unless(sqlite::sync_file(staged_), staged_, "cannot be synced") : done;
    if (!done) {
        remove_staged();
    }
    return done;
}

totem::Result<void> TakeoverFiles::install_staged() const {
    return unless(std::rename(staged_.c_str(), database_.c_str()) == 0 &&
                      totem::host::sync_directory_of(database_),
                  database_, "cannot be put in place");
}

void TakeoverFiles::remove_staged() const {
    for (const char* suffix : {"-wal", ""}) {
        ::unlink((staged_ + suffix).c_str());
    }
}

void TakeoverFiles::remove_drafts() const {
    std::error_code error;
    for (std::filesystem::directory_iterator at(directory_, error), end; at != end;
         at.increment(error)) {
        if (at->path().filename().string().starts_with("config.db.partial-")) {
            ::unlink(at->path().c_str());
        }
    }
}

void TakeoverFiles::remove_logs() const {
    for (const char* suffix : {"-wal", "-shm", "-journal"}) {
        ::unlink((config_db_ + suffix).c_str());
    }
}

// The database goes first. Without its log it would look whole, and lack the last changes.
totem::Result<void> TakeoverFiles::move_away(const std::string& path, std::string& moved_to) const {
    if (!path_exists(path) && !path_exists(path + "-wal")) {
        return {};
    }
    moved_to =
        new_backup_path(backups_, std::filesystem::path(path).filename().string() + ".replaced");
    bool moved = ::mkdir(backups_.c_str(), S_IRWXU) == 0 || errno == EEXIST;
    for (const char* suffix : {"", "-wal", "-shm", "-journal"}) {
        moved = moved && move_durably(path + suffix, moved_to + suffix);
    }
    return unless(moved, path, "cannot be moved to " + moved_to);
}

totem::Result<void> TakeoverFiles::retire_database(std::string& moved_to) const {
    const auto removed = unlink_durably(database_ + ".mark");
    return removed ? move_away(database_, moved_to) : removed;
}

}  // namespace cfs
