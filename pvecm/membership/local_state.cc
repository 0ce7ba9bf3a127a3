#include "pvecm/membership/local_state.h"

#include <ctime>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/host/example_config.h"
#include "totem/process/read_file.h"

namespace pvecm::membership {

namespace fs = std::filesystem;
using totem::host::copy_durably;
using totem::host::remove_durably;
using totem::host::rename_durably;

namespace {

bool is_present(const fs::path& path) {
    std::error_code ignored;
    return fs::exists(path, ignored);
}

}  // namespace

LocalState::LocalState(const Context& context, fs::path key_path)
    : config_(context.config.path()),
      key_(std::move(key_path)),
      ring_directory_(context.var_lib + "/corosync"),
      files_directory_(context.var_lib + "/pve-cluster") {}

fs::path LocalState::journal_path(const Context& context) {
    return context.var_lib + "/pve-cluster/unfinished-join";
}

fs::path LocalState::new_backup_path(const std::string& reason) const {
    const std::string base =
        files_directory_ / "backup" / (totem::text("{}-{}", reason, std::time(nullptr)));
    std::string path = base;
    for (int again = 1; is_present(path); ++again) {
        path = totem::text("{}.{}", base, again);
    }
    return path;
}

// The ring id files stay where they are: a ring number must not be used twice.
std::vector<LocalState::Item> LocalState::configuration(const fs::path& ring_state) const {
    std::vector<Item> items;
    std::error_code error;
    for (fs::directory_iterator at(ring_state, error), end; at != end; at.increment(error)) {
        const std::string name = at->path().filename();
        if (at->is_regular_file(error) && !name.starts_with("ringid_")) {
            items.push_back({ring_directory_ / name, "corosync/" + name});
        }
    }
    items.push_back({key_, "authkey"});
    items.push_back({config_, "corosync.conf"});
    return items;
}

std::vector<LocalState::Item> LocalState::everything(const fs::path& ring_state) const {
    std::vector<Item> items = configuration(ring_state);
    for (const char* name : {"cfs.db", "cfs.db-wal", "cfs.db.mark"}) {
        items.push_back({files_directory_ / name, name});
    }
    return items;
}

Result<void> LocalState::back_up(const fs::path& backup) const {
    if (is_present(backup)) {
        return {};
    }
    const fs::path partial = backup.parent_path() / "partial";
    std::error_code error;
    fs::remove_all(partial, error);
    fs::create_directories(partial, error);
    if (!error) {
        fs::permissions(partial, fs::perms::owner_all, error);
    }
    auto done =
        error ? std::unexpected{"cannot create '" + partial.string() + "' - " + error.message()}
              : Result<void>{};
    for (const Item& item : everything(ring_directory_)) {
        done = done ? copy_durably(item.path, partial / item.in_backup) : done;
    }
    done = done ? rename_durably(partial, backup) : done;
    if (done) {
        return {};
    }
    fs::remove_all(partial, error);
    return std::unexpected{"cannot backup old database: " + done.error()};
}

Result<void> LocalState::restore(const fs::path& backup) const {
    if (!is_present(backup)) {
        return {};
    }
    auto done = remove_configuration();
    done = done ? remove_database() : done;
    for (const Item& item : everything(backup / "corosync")) {
        done = done ? copy_durably(backup / item.in_backup, item.path) : done;
    }
    return done;
}

Result<void> LocalState::restore_missing_configuration(const fs::path& backup) const {
    Result<void> done;
    for (const Item& item : configuration(backup / "corosync")) {
        done = !done || is_present(item.path) ? done
                                              : copy_durably(backup / item.in_backup, item.path);
    }
    return done;
}

bool LocalState::has_database() const { return is_present(files_directory_ / "cfs.db"); }

Result<void> LocalState::remove_database() const {
    Result<void> done;
    for (const char* name : {"cfs.db.mark", "cfs.db-wal", "cfs.db-shm", "cfs.db"}) {
        done = done ? remove_durably(files_directory_ / name) : done;
    }
    return done;
}

Result<void> LocalState::remove_configuration() const {
    Result<void> done;
    for (const Item& item : configuration(ring_directory_)) {
        done = done ? remove_durably(item.path) : done;
    }
    return done;
}

Result<void> stop_daemons(Context& context) {
    const auto done = context.daemons.stop(Daemon::kFiles);
    return done ? context.daemons.stop(Daemon::kRing) : done;
}

Result<void> start_daemons(Context& context) {
    Result<void> done;
    for (const Daemon daemon : {Daemon::kRing, Daemon::kFiles}) {
        // In this order: systemd loses track of a running unit when enabling gives it an alias.
        done = done ? context.daemons.set_enabled(daemon, true) : done;
        done = done ? context.daemons.start(daemon) : done;
    }
    return done;
}

Result<void> with_files_mounted(Context& context, const std::function<void()>& read) {
    if (context.daemons.is_running(Daemon::kFiles)) {
        read();
        return {};
    }
    if (!LocalState(context, context.key_path).has_database()) {
        return {};
    }
    if (auto done = context.daemons.start(Daemon::kLocalFiles); !done) {
        return done;
    }
    read();
    return context.daemons.stop(Daemon::kLocalFiles);
}

bool has_shared_config(const Context& context) {
    const auto text = totem::process::read_file(context.shared_config_path);
    return is_present(context.shared_config_path) &&
           !(text && totem::host::is_example_config(*text));
}

}  // namespace pvecm::membership
