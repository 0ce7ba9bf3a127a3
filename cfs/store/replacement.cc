#include "cfs/store/replacement.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "cfs/core/tree/stored_state.h"
#include "cfs/store/backups.h"
#include "cfs/store/mark_file.h"
#include "cfs/store/sqlite_open.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"

namespace cfs {

namespace {

using Sentence = totem::Result<std::string, StoreError>;

std::string damaged_name(const SqliteOptions& options) {
    return std::filesystem::path(options.path).filename().string() + ".damaged";
}

void remove_database(const std::string& path) {
    ::unlink((path + "-wal").c_str());
    ::unlink(path.c_str());
}

// Saved divergent changes are not in memory. They keep their numbers.
Sentence copy_saved_changes(SqliteStore& from, SqliteStore& to) {
    const auto heads = from.asides();
    bool all = heads.has_value();
    for (const AsideHead& head : all ? *heads : std::vector<AsideHead>{}) {
        const auto aside = from.read_aside(head.id);
        if (!aside) {
            all = false;
        } else if (const auto stored = to.restore_aside(head.id, *aside); !stored) {
            return std::unexpected{stored.error()};
        }
    }
    return std::string(all ? "" : ". Saved divergent changes, if it had any, could not be read");
}

Sentence write_database(const SqliteOptions& options, const Store::Loaded& content,
                        SqliteStore* old) {
    auto store = SqliteStore::open(options);
    if (!store) {
        return std::unexpected{store.error()};
    }
    if (const auto stored = (*store)->commit(StoredState::as_batch(content)); !stored) {
        return std::unexpected{stored.error()};
    }
    Sentence remark = old != nullptr ? copy_saved_changes(*old, **store) : Sentence(std::string());
    if (const auto done = (*store)->checkpoint(); !done) {
        return std::unexpected{done.error()};
    }
    return remark;
}

// The database goes first. Without its log it would look whole.
Sentence move_to_backups(const SqliteOptions& options) {
    const std::string& directory = options.backup_directory;
    if (!sqlite::exists(options.path) && !sqlite::exists(options.path + "-wal")) {
        return std::string("Nothing was left of the old one");
    }
    bool moved = ::mkdir(directory.c_str(), S_IRWXU) == 0 || errno == EEXIST;
    if (!moved) {
        return std::unexpected{sqlite::system_error(directory, "cannot be created")};
    }
    make_room_for_backup(directory, damaged_name(options));
    const std::string saved = new_backup_path(directory, damaged_name(options));
    moved = sqlite::create_private_file(saved);  // a log without it would never be removed
    for (const char* suffix : {"", "-wal"}) {
        const std::string from = options.path + suffix;
        moved =
            moved && (std::rename(from.c_str(), (saved + suffix).c_str()) == 0 || errno == ENOENT);
    }
    if (!moved || !totem::host::sync_directory_of(saved) ||
        !totem::host::sync_directory_of(options.path)) {
        return std::unexpected{sqlite::system_error(options.path, "cannot be moved to " + saved)};
    }
    ::utimensat(AT_FDCWD, saved.c_str(), nullptr, 0);  // backups are ordered by this time
    return "The old one is now " + saved;
}

struct Remains {
    std::unique_ptr<SqliteStore> store;  // null: nothing can be read
    State state;
    Promise promise;
};

totem::Result<void, StoreError> open_remains(const SqliteOptions& options, Remains& remains) {
    remains = {};
    if (!sqlite::exists(options.path)) {
        return {};
    }
    auto store = SqliteStore::open(options, remains.state, remains.promise);
    if (store) {
        remains.store = std::move(*store);
    } else if (store.error().kind == StoreErrorKind::kInUse ||
               store.error().kind == StoreErrorKind::kFailed) {
        return std::unexpected{store.error()};
    }
    return {};
}

}  // namespace

Sentence replace_database(const SqliteOptions& options, const Store::Loaded& content,
                          std::unique_ptr<SqliteStore>& store) {
    const std::string staged = options.path + ".repaired";
    ::mkdir(std::filesystem::path(staged).parent_path().c_str(), S_IRWXU | S_IRGRP | S_IXGRP);
    remove_database(staged);
    Sentence remark = write_database({staged, options.backup_directory}, content, store.get());
    if (!remark) {
        remove_database(staged);
        return remark;
    }
    if (store) {
        store->abandon();
        store.reset();
    }
    Sentence moved = move_to_backups(options);
    if (!moved) {
        return moved;
    }
    if (std::rename(staged.c_str(), options.path.c_str()) != 0) {
        return std::unexpected{sqlite::system_error(options.path, "cannot be put in place")};
    }
    auto opened = SqliteStore::open(options);  // which syncs the directory
    if (!opened) {
        return std::unexpected{opened.error()};
    }
    store = std::move(*opened);
    return *moved + *remark;
}

Sentence accept_older_state(SqliteOptions options) {
    MarkFile file(options.path);
    const auto marked = file.read();
    if (!marked && !sqlite::exists(options.path)) {
        return std::unexpected{
            StoreError{StoreErrorKind::kFailed, options.path + ": there is no such database"}};
    }
    const StoreMark mark = marked ? marked->mark : StoreMark{};
    Remains remains;
    auto opened = open_remains(options, remains);
    const bool replaced = lacks_files(remains.state, remains.promise);
    if (remains.store && !file.shows_loss(remains.promise, remains.state.position())) {
        return options.path + " is whole and not older than before: nothing was changed";
    }
    options.accept_cut_log = true;
    SqliteOptions source = options;
    if (replaced) {
        source.path = newest_backup(options.backup_directory, damaged_name(options));
    }
    if (opened && (replaced || !remains.store)) {
        opened = open_remains(source, remains);
    }
    if (!opened) {
        return std::unexpected{opened.error()};
    }
    const Store::Loaded content =
        content_of(remains.state, promise_after_accepting(remains.promise, mark.promise));
    if (Sentence done = replace_database(options, content, remains.store); !done) {
        return done;
    }
    if (!file.write({mark_of(content.promise, remains.state.position())}) || !file.sync()) {
        return std::unexpected{sqlite::system_error(file.path(), "cannot be written")};
    }
    const TreeView& tree = remains.state.tree();
    return content.image.records.empty()
               ? "No files could be read from " + options.path
               : totem::text("Accepted {}: {} files and directories, version {}", source.path,
                             tree.summary().inodes - 1, tree.version());
}

}  // namespace cfs
