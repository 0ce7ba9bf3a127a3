// TakeoverFiles: the files beside cfsd's database that an import or an export uses, and each step
// that changes them. Every step is durable when it returns. takeover.cc puts them in order.
#pragma once

#include <optional>
#include <string>

#include "cfs/core/tree/state.h"
#include "cfs/daemon/options.h"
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

class TakeoverFiles {
  public:
    using Problem = std::optional<std::string>;  // a line for people

    explicit TakeoverFiles(const CommandLine& line);

    [[nodiscard]] const std::string& database() const { return database_; }
    [[nodiscard]] const std::string& config_db() const { return config_db_; }
    [[nodiscard]] bool has_database() const;
    [[nodiscard]] bool has_config_db() const;
    [[nodiscard]] bool is_config_db(const std::string& path) const;
    // An import was interrupted before its database was in place.
    [[nodiscard]] bool has_staged() const;

    // Waits for other imports and exports, and excludes them for the life of this object.
    [[nodiscard]] Problem lock();
    // Fails if pmxcfs has config.db open. No pmxcfs starts while `held` stays open.
    [[nodiscard]] Problem exclude_pmxcfs(totem::net::FileDescriptor& held) const;

    // Inode numbers, sizes and times of config.db and its log.
    [[nodiscard]] std::string stamp() const;
    // A record that cannot be read has empty fields.
    [[nodiscard]] std::optional<TakeoverRecord> read_record() const;
    [[nodiscard]] Problem write_record(const TakeoverRecord& record) const;
    [[nodiscard]] Problem remove_record() const;

    [[nodiscard]] Problem stage(State& imported) const;
    [[nodiscard]] Problem install_staged() const;
    void remove_staged() const;
    // Moves a database and its log into the backup directory. `moved_to` stays empty without one.
    [[nodiscard]] Problem move_away(const std::string& path, std::string& moved_to) const;

  private:
    std::string database_;
    std::string directory_;
    std::string backups_;
    std::string config_db_;
    std::string record_;
    std::string staged_;
    totem::net::FileDescriptor lock_;
};

}  // namespace cfs
