// TakeoverFiles: the files beside cfsd's database that an import or an export uses, and each step
// that changes them. Every step is durable when it returns. takeover.cc puts them in order.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cfs/core/tree/state.h"
#include "cfs/daemon/options.h"
#include "totem/core/result.h"
#include "totem/net/file_descriptor.h"

namespace cfs {

// What cfsd has seen of config.db. It is kept outside cfs.db, which may be deleted to fetch the
// cluster's files again.
struct TakeoverRecord {
    std::string event;     // "imported", "exported" or "ignored"
    std::string digest;    // of the tree in config.db at that event
    std::string stamp;     // of its files; while this stays the same, they need not be read
    std::string exported;  // the digest of the last export, which may be moved into place
};

// Nothing was ever written to it.
[[nodiscard]] bool is_untouched(const TreeView& tree);
// Changes with the tree, except with the times of directories and with what idle HA services write:
// locks, status files and an empty ha/crm_commands.
[[nodiscard]] std::string fingerprint_of(const TreeView& tree);
// The one that a stop records, and that other releases read. It counts an empty ha/crm_commands.
[[nodiscard]] std::string stored_fingerprint_of(const TreeView& tree);

// What was done to config.db after a stop that could not update it.
enum class AfterStop : std::uint8_t {
    kNothing,  // or the record has changed too: the directory was copied, or cfsd has run
    kTouched,  // only its ctime differs, as after chmod, ln, or `cp -p` of an equal file
    kWritten,  // or replaced, or deleted
};
// Compares the note of such a stop with the one that would be written now.
[[nodiscard]] AfterStop compare_stop_notes(std::string_view noted, std::string_view present);

class TakeoverFiles {
  public:
    enum class Found : std::uint8_t { kNothing, kKnown, kEmpty, kDamaged, kForeign };

    explicit TakeoverFiles(const CommandLine& line);

    [[nodiscard]] const std::string& database() const { return database_; }
    [[nodiscard]] const std::string& config_db() const { return config_db_; }
    [[nodiscard]] bool has_database() const;
    // The mark of the database, which tells that there was one.
    [[nodiscard]] bool has_mark() const;
    [[nodiscard]] bool has_config_db() const;
    [[nodiscard]] bool is_config_db(const std::string& path) const;
    // The host has config.db, has had it, or runs Proxmox VE.
    [[nodiscard]] bool wants_export() const;
    // What config.db is. For a file that `record` knows, it brings `record` up to date.
    [[nodiscard]] Found identify(std::optional<TakeoverRecord>& record) const;
    // An import was interrupted before its database was in place.
    [[nodiscard]] bool has_staged() const;

    // Waits for other imports and exports, and excludes them for the life of this object.
    [[nodiscard]] totem::Result<void> lock();
    // Fails if pmxcfs runs. No pmxcfs starts while `held` stays open.
    [[nodiscard]] totem::Result<void> exclude_pmxcfs(totem::net::FileDescriptor& held) const;
    // Fails if a process may be writing to config.db.
    [[nodiscard]] totem::Result<void> check_unused() const;

    // Inode numbers, sizes and times of config.db and its log.
    [[nodiscard]] std::string stamp() const;
    // A record that cannot be read has empty fields.
    [[nodiscard]] std::optional<TakeoverRecord> read_record() const;
    [[nodiscard]] totem::Result<void> write_record(const TakeoverRecord& record) const;
    [[nodiscard]] totem::Result<void> remove_record() const;
    // cfsd stops with this tree, and leaves its own export. That is a file of its own, so that the
    // next start can remove it on a full disk.
    [[nodiscard]] totem::Result<void> record_stop(const TreeView& tree) const;
    // The stored fingerprint of that tree; empty if no stop is recorded.
    [[nodiscard]] std::string recorded_stop() const;
    // cfsd stops without having updated config.db, perhaps because the disk stalls. So this goes
    // to /run: how config.db and the record look now.
    [[nodiscard]] totem::Result<void> record_unfinished_stop() const;
    // Copies that to the disk, before /run is lost.
    [[nodiscard]] totem::Result<void> store_unfinished_stop() const;
    [[nodiscard]] AfterStop after_unfinished_stop() const;
    // Either kind of stop.
    [[nodiscard]] totem::Result<void> forget_stop() const;

    [[nodiscard]] totem::Result<void> stage(State& imported) const;
    [[nodiscard]] totem::Result<void> install_staged() const;
    void remove_staged() const;
    // Those of interrupted exports.
    void remove_drafts() const;
    // SQLite would apply the logs of config.db to its successor.
    void remove_logs() const;
    // Moves a database and its log into the backup directory. `moved_to` stays empty without one.
    [[nodiscard]] totem::Result<void> move_away(const std::string& path,
                                                std::string& moved_to) const;
    // The same for cfs.db, which is not to count as lost then.
    [[nodiscard]] totem::Result<void> retire_database(std::string& moved_to) const;

  private:
    std::string database_;
    std::string directory_;
    std::string backups_;
    std::string config_db_;
    std::string record_;
    std::string staged_;
    std::string stop_;
    std::string unfinished_;  // in /run
    std::string stored_unfinished_;
    std::string proxmox_;  // exists under Proxmox VE; empty with --database
    totem::net::FileDescriptor lock_;
};

}  // namespace cfs
