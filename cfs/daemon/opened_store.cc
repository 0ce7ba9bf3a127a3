#include "cfs/daemon/opened_store.h"

#include <filesystem>
#include <ostream>
#include <utility>

#include "cfs/daemon/pmxcfs/takeover_files.h"
#include "totem/host/example_config.h"
#include "totem/process/read_file.h"

namespace cfs {

namespace {

// A stop on a slow disk leaves the database open, with a log that a copy could miss.
int close_database(const CommandLine& line, std::ostream& err) {
    if (std::error_code error; !std::filesystem::exists(line.database_path() + "-wal", error)) {
        return 0;
    }
    const auto store = SqliteStore::open({line.database_path(), line.backup_directory()});
    if (store || store.error().kind == StoreErrorKind::kInUse) {
        return 0;
    }
    err << "cfsd: " << store.error().text << '\n';
    return 1;
}

}  // namespace

totem::Result<OpenedStore, StoreError> open_store(const CommandLine& line,
                                                  const RepairingStore::Report& report) {
    std::error_code error;
    const std::filesystem::path path = line.database_path();
    if (std::filesystem::create_directories(path.parent_path(), error)) {
        std::filesystem::permissions(path.parent_path(), std::filesystem::perms{0750}, error);
    }
    const auto host = totem::process::read_file(line.corosync_conf());
    const bool in_cluster = !line.local && host && !totem::host::is_example_config(*host);
    OpenedStore opened;
    opened.store = std::make_unique<RepairingStore>(
        SqliteOptions{path.string(), line.backup_directory()}, report);
    if (const auto done =
            opened.store->open(in_cluster, opened.loaded.state, opened.loaded.promise);
        !done) {
        return std::unexpected{done.error()};
    }
    auto backlog = BacklogFile(line.backlog_path()).open(*opened.store, line.backup_directory());
    if (!backlog) {
        return std::unexpected{backlog.error()};
    }
    if (!backlog->warning.empty()) {
        report({StoreEvent::Kind::kBacklogUnused, backlog->warning});
    }
    opened.replay = std::move(backlog->replay);
    Store::Loaded content = std::exchange(opened.replay.content, {});
    if (opened.replay.file == Replay::File::kFits) {
        auto state = load(content.image);
        if (!state) {
            return std::unexpected{StoreError{
                StoreErrorKind::kFailed, line.backlog_path() + ": " + to_string(state.error()) +
                                             ". Move it away, and start cfsd again"}};
        }
        opened.loaded = {std::move(*state), std::move(content.promise)};
    }
    return opened;
}

int run_store_backlog(const CommandLine& line, std::ostream& err) {
    if (const auto stored = TakeoverFiles(line).store_unfinished_stop(); !stored) {
        err << "cfsd: warning: " << stored.error() << '\n';
    }
    BacklogFile file(line.backlog_path());
    if (std::error_code error; !std::filesystem::exists(file.path(), error) && !error) {
        return line.store_backlog ? close_database(line, err) : 0;
    }
    const auto opened = open_store(
        line, [&err](const StoreEvent& event) { err << "cfsd: " << event.text << '\n'; });
    const auto flushed =
        opened ? file.flush(opened->replay, *opened->store) : std::unexpected{opened.error()};
    if (flushed) {
        return 0;
    }
    if (flushed.error().kind == StoreErrorKind::kInUse) {
        err << "cfsd: cfsd runs on this database: stop it first (systemctl stop cfsd)\n";
    } else {
        err << "cfsd: the changes in " << file.path()
            << " are not on disk, and this node loses them when it goes down: "
            << flushed.error().text << ". Fix that, and run cfsd --store-backlog\n";
    }
    return 1;
}

}  // namespace cfs
