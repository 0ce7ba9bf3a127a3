// What ties this machine to a cluster: corosync.conf, the key, totemd's state and the database.
//
// A backup is a directory of /var/lib/pve-cluster/backup with a copy of each. It gets its name only
// when it is complete. The daemons must be stopped while any of this is copied or removed.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/membership/node_directory.h"

namespace pvecm::membership {

class LocalState {
  public:
    LocalState(const Context& context, std::filesystem::path key_path);

    // Where a `pvecm add` keeps its progress until it is done.
    [[nodiscard]] static std::filesystem::path journal_path(const Context& context);

    // An unused name such as ".../backup/before-join-1767225600".
    [[nodiscard]] std::filesystem::path new_backup_path(const std::string& reason) const;
    // Does nothing if the backup exists.
    [[nodiscard]] Result<void> back_up(const std::filesystem::path& backup) const;
    // Replaces the present state. Does nothing if the backup does not exist.
    [[nodiscard]] Result<void> restore(const std::filesystem::path& backup) const;
    // Leaves the database and all present files as they are.
    [[nodiscard]] Result<void> restore_missing_configuration(
        const std::filesystem::path& backup) const;

    [[nodiscard]] bool has_database() const;
    [[nodiscard]] Result<void> remove_database() const;
    // Everything but the database. corosync.conf goes last.
    [[nodiscard]] Result<void> remove_configuration() const;

  private:
    struct Item {
        std::filesystem::path path;
        std::filesystem::path in_backup;
    };
    // `ring_state` is the directory whose listing names totemd's files.
    [[nodiscard]] std::vector<Item> configuration(const std::filesystem::path& ring_state) const;
    [[nodiscard]] std::vector<Item> everything(const std::filesystem::path& ring_state) const;

    std::filesystem::path config_;
    std::filesystem::path key_;
    std::filesystem::path ring_directory_;
    std::filesystem::path files_directory_;
};

[[nodiscard]] Result<void> stop_daemons(Context& context);
// Starts totemd and cfsd, now and at boot.
[[nodiscard]] Result<void> start_daemons(Context& context);
// Calls `read` while this node's files are mounted. If cfsd is stopped, it runs in local mode for
// that time. Without a database there are no files, and no call.
[[nodiscard]] Result<void> with_files_mounted(Context& context, const std::function<void()>& read);

// Whether /etc/pve has a corosync.conf other than Debian's example.
[[nodiscard]] bool has_shared_config(const Context& context);

}  // namespace pvecm::membership
