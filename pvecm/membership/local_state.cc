#include "pvecm/membership/local_state.h"

#include <cerrno>
#include <ctime>
#include <span>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "pvecm/new_file.h"
#include "totem/host/durable_file.h"
#include "totem/host/example_config.h"
#include "totem/process/read_file.h"

namespace pvecm::membership {

namespace fs = std::filesystem;

namespace {

bool is_present(const fs::path& path) {
    std::error_code ignored;
    return fs::exists(path, ignored);
}

Error path_error(const std::string& verb, const fs::path& path, std::error_code error) {
    return error ? Error{"cannot " + verb + " '" + path.string() + "' - " + error.message()}
                 : std::nullopt;
}

Error sync_path(const fs::path& path) {
    return path_error("sync", path, {totem::host::sync_path(path), std::generic_category()});
}

Error remove_durably(const fs::path& path) {
    std::error_code error;
    return fs::remove(path, error) ? sync_path(path.parent_path())
                                   : path_error("remove", path, error);
}

// Does nothing if `from` is absent.
Error copy_durably(const fs::path& from, const fs::path& to) {
    if (!is_present(from)) {
        return std::nullopt;
    }
    std::error_code error;
    fs::create_directories(to.parent_path(), error);
    fs::copy_file(from, to, error);
    Error failure = error ? path_error("write", to, error) : sync_path(to);
    return failure ? failure : sync_path(to.parent_path());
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
        files_directory_ / "backup" / (reason + '-' + std::to_string(std::time(nullptr)));
    std::string path = base;
    for (int again = 1; is_present(path); ++again) {
        path = base + '.' + std::to_string(again);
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

Error LocalState::back_up(const fs::path& backup) const {
    if (is_present(backup)) {
        return std::nullopt;
    }
    const fs::path partial = backup.parent_path() / "partial";
    std::error_code error;
    fs::remove_all(partial, error);
    fs::create_directories(partial, error);
    if (!error) {
        fs::permissions(partial, fs::perms::owner_all, error);
    }
    Error failure = path_error("create", partial, error);
    for (const Item& item : everything(ring_directory_)) {
        failure = failure ? failure : copy_durably(item.path, partial / item.in_backup);
    }
    failure = failure ? failure : rename_durably(partial, backup);
    if (!failure) {
        return std::nullopt;
    }
    fs::remove_all(partial, error);
    return "cannot backup old database: " + *failure;
}

Error LocalState::restore(const fs::path& backup) const {
    if (!is_present(backup)) {
        return std::nullopt;
    }
    Error error = remove_configuration();
    error = error ? error : remove_database();
    for (const Item& item : everything(backup / "corosync")) {
        error = error ? error : copy_durably(backup / item.in_backup, item.path);
    }
    return error;
}

Error LocalState::restore_missing_configuration(const fs::path& backup) const {
    Error error;
    for (const Item& item : configuration(backup / "corosync")) {
        error = error || is_present(item.path) ? error
                                               : copy_durably(backup / item.in_backup, item.path);
    }
    return error;
}

bool LocalState::has_database() const { return is_present(files_directory_ / "cfs.db"); }

Error LocalState::remove_database() const {
    Error error;
    for (const char* name : {"cfs.db.mark", "cfs.db-wal", "cfs.db-shm", "cfs.db"}) {
        error = error ? error : remove_durably(files_directory_ / name);
    }
    return error;
}

Error LocalState::remove_configuration() const {
    Error error;
    for (const Item& item : configuration(ring_directory_)) {
        error = error ? error : remove_durably(item.path);
    }
    return error;
}

Error stop_daemons(Context& context) {
    const Error error = context.daemons.stop(Daemon::kFiles);
    return error ? error : context.daemons.stop(Daemon::kRing);
}

Error start_daemons(Context& context) {
    Error error;
    for (const Daemon daemon : {Daemon::kRing, Daemon::kFiles}) {
        // In this order: systemd loses track of a running unit when enabling gives it an alias.
        error = error ? error : context.daemons.set_enabled(daemon, true);
        error = error ? error : context.daemons.start(daemon);
    }
    return error;
}

Error with_files_mounted(Context& context, const std::function<void()>& read) {
    if (context.daemons.is_running(Daemon::kFiles)) {
        read();
        return std::nullopt;
    }
    if (!LocalState(context, context.key_path).has_database()) {
        return std::nullopt;
    }
    if (Error error = context.daemons.start(Daemon::kLocalFiles)) {
        return error;
    }
    read();
    return context.daemons.stop(Daemon::kLocalFiles);
}

bool has_shared_config(const Context& context) {
    const auto text = totem::process::read_file(context.shared_config_path);
    return is_present(context.shared_config_path) &&
           !(text && totem::host::is_example_config(*text));
}

Error rename_durably(const fs::path& from, const fs::path& to) {
    std::error_code error;
    fs::rename(from, to, error);
    return error ? path_error("rename", from, error) : sync_path(to.parent_path());
}

Error overwrite_file(const std::string& path, unsigned mode, const std::string& text) {
    const std::string temporary = path + ".pvecm-new";
    remove_file(temporary);
    const Error error = create_file(temporary, mode, std::as_bytes(std::span(text)));
    return error ? error : rename_durably(temporary, path);
}

}  // namespace pvecm::membership
