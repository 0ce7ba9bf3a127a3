#include "cfs/daemon/pmxcfs/takeover.h"

#include <filesystem>
#include <ostream>
#include <utility>

#include "cfs/backup/pmxcfs_reader.h"
#include "cfs/backup/pmxcfs_writer.h"
#include "cfs/backup/tree_stream.h"
#include "cfs/daemon/pmxcfs/takeover_files.h"
#include "cfs/daemon/store_thread.h"
#include "cfs/daemon/web_access.h"
#include "cfs/store/backlog_file.h"
#include "cfs/store/mark_file.h"
#include "cfs/store/sqlite_store.h"
#include "totem/core/text.h"
#include "totem/process/read_file.h"

namespace cfs {

namespace takeover {
namespace {

using Found = TakeoverFiles::Found;

constexpr const char* kStopCfsd = "cfsd runs on this database: stop it first (systemctl stop cfsd)";

std::string size_text(const TreeView& tree) {
    return totem::text("{} files and directories, {} bytes, version {}", tree.summary().inodes - 1,
                       tree.summary().bytes, tree.version());
}

// Empty if config.db cannot be read.
std::string digest_of_config_db(const TakeoverFiles& files) {
    const auto read = read_pmxcfs_database(files.config_db());
    return read ? hex_of(read->state.tree().summary().digest) : std::string();
}

bool database_is_newer(const TakeoverFiles& files, const CommandLine& line, const TreeView& than) {
    if (!files.has_database()) {
        return false;
    }
    const auto store = SqliteStore::open({files.database(), line.backup_directory()});
    if (!store) {
        return false;
    }
    const auto loaded = load_whole(**store);
    return loaded && loaded->state.tree().version() > than.version() &&
           fingerprint_of(loaded->state.tree()) != fingerprint_of(than);
}

// From before the record is written until the database is in place, the staged file exists. So a
// record without it means that the import is complete, and any other state can be started anew.
totem::Result<void> import(const TakeoverFiles& files, const CommandLine& line, Takeover& result) {
    if (auto unused = files.check_unused(); !unused) {
        return unused;
    }
    const std::string stamp = files.stamp();
    auto read = read_pmxcfs_database(files.config_db());
    if (!read) {
        return std::unexpected{
            read.error().text +
            ". Nothing was imported. Repair it, replace it with another node's, or run cfsd "
            "--ignore-pmxcfs to go on without its files"};
    }
    const TreeView& tree = read->state.tree();
    const bool drops_changes = database_is_newer(files, line, tree);
    std::string moved_to;
    auto done = files.has_database() ? totem::Result<void>{} : files.remove_record();
    done = done ? files.stage(read->state) : done;
    done = done ? files.retire_database(moved_to) : done;
    done = done ? files.write_record({"imported", hex_of(tree.summary().digest), stamp, {}}) : done;
    done = done ? files.install_staged() : done;
    if (!done) {
        return std::unexpected{"importing " + files.config_db() + " failed: " + done.error()};
    }
    result.notices.push_back("imported " + files.config_db() + ": " + size_text(tree));
    if (!moved_to.empty()) {
        result.notices.push_back("the previous database is now " + moved_to);
    }
    if (drops_changes) {
        result.warnings.push_back("the imported files lack newer changes, which are kept in " +
                                  moved_to);
    }
    result.warnings.insert(result.warnings.end(), read->notes.begin(), read->notes.end());
    if (tree.limits() != Limits{}) {
        result.warnings.emplace_back(
            "the limits were raised for these files: see /etc/pve/.limits");
    }
    return {};
}

std::string changed_text(const TakeoverFiles& files, const TakeoverRecord& record) {
    return files.config_db() + " has changed since cfsd " +
           (record.event.empty() ? "last saw" : record.event) +
           " it: pmxcfs has run, or it was replaced. Choose, and the same on all nodes: cfsd "
           "--import-pmxcfs takes its files and moves " +
           files.database() + " into the backup directory; cfsd --ignore-pmxcfs keeps cfsd's";
}

// cfs.db may be about to become a backup, which must hold all that was acknowledged. A backlog that
// cannot be stored stays, and the start then saves its files as divergent changes.
void store_backlog(Store& store, const CommandLine& line, Takeover& result) {
    BacklogFile file(line.backlog_path());
    if (std::error_code error; !std::filesystem::exists(file.path(), error)) {
        return;
    }
    const auto opened = file.open(store, line.backup_directory());
    if (opened && opened->replay.file == Replay::File::kFits) {
        std::ignore = file.flush(opened->replay, store);
    } else if (opened && opened->replay.file == Replay::File::kUnreadable) {
        result.warnings.push_back(opened->warning);
    }
}

// What cfs.db does about a config.db that was deleted or replaced.
enum class Database : std::uint8_t { kYields, kStays, kInUse };

Database examine_database(const TakeoverFiles& files, const CommandLine& line, Takeover& result) {
    if (!files.has_database()) {
        const bool lost = files.has_mark() && totem::process::read_file(line.corosync_conf());
        return lost ? Database::kStays : Database::kYields;
    }
    const auto store = SqliteStore::open({files.database(), line.backup_directory()});
    if (!store) {
        return store.error().kind == StoreErrorKind::kInUse ? Database::kInUse : Database::kStays;
    }
    store_backlog(**store, line, result);
    const auto loaded = load_whole(**store);
    if (!loaded) {
        return Database::kStays;
    }
    const TreeView& tree = loaded->state.tree();
    const bool fresh = is_untouched(tree) && loaded->promise.epoch == 0;
    const bool stopped = files.recorded_stop() == stored_fingerprint_of(tree) ||
                         files.after_unfinished_stop() == AfterStop::kWritten;
    result.was_member = tree.child(kRootInode, "corosync.conf") != nullptr;
    return fresh || stopped ? Database::kYields : Database::kStays;
}

enum class Step : std::uint8_t { kServe, kImport, kReset, kWarn };

Step first_step(const TakeoverFiles& files, const CommandLine& line, Takeover& result) {
    auto record = files.read_record();
    if (files.has_config_db() && !files.has_database() && (!record || files.has_staged())) {
        return Step::kImport;
    }
    const AfterStop after = files.after_unfinished_stop();
    if (record && after == AfterStop::kTouched) {
        record->stamp.clear();  // only the content can tell
    }
    const Found found = files.identify(record);
    // After an unfinished stop the last export is older than the tree, so a copy of it is a backup
    // like any other. But the export that was under way may have appeared by itself, and may have
    // the same files as the last.
    const bool changed = after == AfterStop::kWritten;
    const bool known = record && found == Found::kKnown;
    const bool put_back = changed && known && record->digest != record->exported;
    if (known && !put_back && after != AfterStop::kNothing) {
        result.warnings.push_back(files.config_db() +
                                  " was touched after the last stop, but is not imported, because "
                                  "it holds cfsd's own export. "
                                  "To restore a copy of it, stop cfsd, put the copy in place, and "
                                  "run cfsd --import-pmxcfs");
    }
    const bool replaced = found == Found::kForeign || put_back;
    const bool deleted = found == Found::kNothing && (changed || !files.recorded_stop().empty());
    if (!replaced && !deleted) {
        return Step::kServe;
    }
    const Database database = examine_database(files, line, result);
    if (database == Database::kYields) {
        return replaced ? Step::kImport : Step::kReset;
    }
    if (!replaced || database == Database::kInUse) {
        return Step::kServe;
    }
    return record ? Step::kImport : Step::kWarn;
}

totem::Result<void> reset(const TakeoverFiles& files, Takeover& result) {
    auto done = files.retire_database(result.emptied_into);
    if (done && !result.emptied_into.empty()) {
        result.warnings.push_back(files.config_db() +
                                  " was deleted, so this node starts without "
                                  "files. The previous database is now " +
                                  result.emptied_into);
    }
    return done;
}

totem::Result<void> at_start(const TakeoverFiles& files, const CommandLine& line,
                             Takeover& result) {
    const Step step = first_step(files, line, result);
    if (step == Step::kImport) {
        return import(files, line, result);
    }
    files.remove_staged();
    const std::string instead = "To use its files instead, stop cfsd and run cfsd --import-pmxcfs";
    if (step == Step::kWarn) {
        result.warnings.push_back(files.config_db() + " is not imported, because " +
                                  files.database() + " exists. " + instead +
                                  "; cfsd --ignore-pmxcfs ends this warning");
    } else if (files.has_config_db() && !files.has_database()) {
        result.warnings.push_back("starting without files: " + files.config_db() +
                                  " is not imported a second time, and moves to " +
                                  line.backup_directory() +
                                  " at the first change. pvecm restore FILE reads it");
    }
    return step == Step::kReset ? reset(files, result) : totem::Result<void>{};
}

totem::Result<void> import_on_request(const TakeoverFiles& files, const CommandLine& line,
                                      Takeover& result) {
    if (files.has_database()) {
        // A damaged database is moved away like any other.
        const auto store = SqliteStore::open({files.database(), line.backup_directory()});
        if (!store && store.error().kind == StoreErrorKind::kInUse) {
            return std::unexpected{kStopCfsd};
        }
        if (store) {
            store_backlog(**store, line, result);
        }
    }
    return import(files, line, result);
}

totem::Result<void> ignore(const TakeoverFiles& files, Takeover& result) {
    const std::string stamp = files.stamp();
    result.notices.push_back("cfsd will start without the files of " + files.config_db());
    auto done = files.write_record({"ignored", digest_of_config_db(files), stamp, {}});
    files.remove_staged();
    return done;
}

totem::Result<void> check_export_path(const TakeoverFiles& files, const std::string& path) {
    std::error_code error;
    if (!std::filesystem::exists(files.database(), error)) {
        return std::unexpected{files.database() + ": there is no such database"};
    }
    for (const std::string& each : {path, path + "-wal"}) {
        if (!files.is_config_db(path) && std::filesystem::exists(each, error)) {
            return std::unexpected{each + " exists: name a new file, or " + files.config_db() +
                                   " to replace that"};
        }
    }
    return {};
}

// The record accepts the export before it appears, so cfsd can start after any interruption.
totem::Result<void> publish_export(const TakeoverFiles& files, const std::string& path,
                                   const TreeView& tree, Takeover& result) {
    DatabaseDraft draft(path);
    if (const auto written = draft.write(tree, DatabaseDraft::Purpose::kExport); !written) {
        return std::unexpected{written.error().text};
    }
    const bool in_place = files.is_config_db(path);
    auto record = files.read_record();
    static_cast<void>(files.identify(record));  // config.db may be the record's `exported`
    if (!record) {
        const bool other = files.has_config_db();
        record = {other ? "ignored" : "exported",
                  other ? digest_of_config_db(files) : "",
                  files.stamp(),
                  {}};
    }
    record->exported = hex_of(draft.digest());
    std::string moved_to;
    auto done = files.write_record(*record);
    done = done && in_place ? files.move_away(files.config_db(), moved_to) : done;
    if (!done) {
        return done;
    }
    if (const auto published = draft.publish(false); !published) {
        return std::unexpected{published.error().text};
    }
    result.notices.push_back("exported to " + path + ": " + size_text(tree));
    if (!moved_to.empty()) {
        result.notices.push_back("the previous config.db is now " + moved_to);
    }
    return in_place ? files.write_record({"exported", record->exported, files.stamp(), {}})
                    : totem::Result<void>{};
}

totem::Result<void> export_to(const TakeoverFiles& files, const CommandLine& line,
                              Takeover& result) {
    if (auto checked = check_export_path(files, line.export_pmxcfs); !checked) {
        return checked;
    }
    auto store = SqliteStore::open({files.database(), line.backup_directory()});
    if (!store) {
        return std::unexpected{store.error().kind == StoreErrorKind::kInUse ? kStopCfsd
                                                                            : store.error().text};
    }
    // If pmxcfs has run since, its files are newer than those that would replace them.
    if (auto record = files.read_record(); record && files.is_config_db(line.export_pmxcfs) &&
                                           files.identify(record) == Found::kForeign) {
        return std::unexpected{"nothing was exported: " + changed_text(files, *record) +
                               ", and lets an export replace it"};
    }
    const auto loaded = load_whole(**store);
    if (!loaded) {
        return std::unexpected{loaded.error().text};
    }
    if (MarkFile(files.database()).shows_loss(loaded->promise, loaded->state.position())) {
        return std::unexpected{files.database() +
                               " has lost changes: let cfsd fetch them from the other nodes, "
                               "or run cfsd --accept-older"};
    }
    result.warnings = pmxcfs_objections(loaded->state.tree(), host_access_rules(line));
    if (const auto saved = (*store)->asides(); saved && !saved->empty()) {
        result.warnings.emplace_back("saved divergent changes are not exported: see cfsd --asides");
    }
    return publish_export(files, line.export_pmxcfs, loaded->state.tree(), result);
}

totem::Result<void> perform(const CommandLine& line, Takeover& result) {
    TakeoverFiles files(line);
    const bool exporting = !line.export_pmxcfs.empty();
    if (!exporting && !files.has_config_db()) {
        return std::unexpected{files.config_db() + ": there is no such database"};
    }
    auto done = files.lock();
    if (done && (!exporting || files.is_config_db(line.export_pmxcfs))) {
        done = files.exclude_pmxcfs(result.lock);
        done = done ? files.check_unused() : done;
        done = done ? files.forget_stop() : done;
    }
    if (!done) {
        return done;
    }
    if (exporting) {
        return export_to(files, line, result);
    }
    return line.import_pmxcfs ? import_on_request(files, line, result) : ignore(files, result);
}

}  // namespace
}  // namespace takeover

Takeover take_over(const CommandLine& line) {
    Takeover result;
    TakeoverFiles files(line);
    if (files.has_config_db() || files.read_record() || !files.recorded_stop().empty()) {
        auto done = files.lock();
        done = done ? files.exclude_pmxcfs(result.lock) : done;
        done = done ? takeover::at_start(files, line, result) : done;
        done = done ? files.forget_stop() : done;
        result.refusal = done.error_or("");
    }
    return result;
}

std::string takeover_refusal(const CommandLine& line) {
    const TakeoverFiles files(line);
    if (Takeover unused; takeover::first_step(files, line, unused) != takeover::Step::kImport) {
        return {};
    }
    const auto read = read_pmxcfs_database(files.config_db());
    return read ? "" : read.error().text;
}

int run_pmxcfs_option(const CommandLine& line, std::ostream& out, std::ostream& err) {
    Takeover result;
    if (const auto done = takeover::perform(line, result); !done) {
        err << "cfsd: " << done.error() << '\n';
        return 1;
    }
    for (const std::string& text : result.notices) {
        out << text << '\n';
    }
    for (const std::string& text : result.warnings) {
        err << "cfsd: warning: " << text << '\n';
    }
    return 0;
}

}  // namespace cfs
