#include "cfs/daemon/pmxcfs/live_export.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "cfs/backup/pmxcfs_reader.h"
#include "cfs/backup/pmxcfs_writer.h"
#include "cfs/backup/tree_stream.h"
#include "cfs/core/config/config_file.h"
#include "totem/core/text.h"

namespace cfs {

using totem::process::Severity;

namespace {

// An export must not take the room that cfs.db needs for the next writes.
constexpr std::uint64_t kExportReserveBytes = std::uint64_t{16} << 20U;
constexpr std::uint64_t kExportBytesPerSecond = 8192;
// The disk's budget is 72 MB an hour, of which 20 minutes' worth can be saved up.
constexpr std::uint64_t kBudgetBytesPerSecond = 20000;
constexpr std::chrono::minutes kBudgetSaved{20};
// Also the least that an export is charged, since its syncs cost the same at any size.
constexpr std::chrono::seconds kShortestPause{4};

std::uint64_t export_bytes(const TreeView& tree) {
    return tree.summary().bytes + 128 * tree.summary().inodes;
}

// Lets a series of changes share one export.
std::chrono::seconds pause_after_export(const TreeView& tree) {
    const std::chrono::seconds by_size(export_bytes(tree) / kExportBytesPerSecond);
    return std::min(kShortestPause + by_size, std::chrono::seconds(50));
}

std::string cluster_file_of(const TreeView& tree) {
    const EntryRef file = tree.child(kRootInode, "corosync.conf");
    return file && !file->is_directory() ? text_of(*file) : std::string();
}

}  // namespace

LiveExport::LiveExport(CommandLine line, const TreeView& tree, Alerts& alerts, Log log)
    : line_(std::move(line)),
      files_(line_),
      alerts_(&alerts),
      log_(std::move(log)),
      first_version_(tree.version()),
      started_empty_(is_untouched(tree) && files_.has_config_db()),
      in_place_(files_.has_config_db()) {}

void LiveExport::poll(totem::Instant now, const TreeView& tree, bool last) {
    const bool intact = files_.stamp() == stamp_;
    const bool due = last || now >= next_at_ || (!intact && last_result_);
    if (!due || (fingerprint_.empty() && !files_.wants_export()) ||
        (started_empty_ && is_untouched(tree) && files_.has_config_db())) {
        return;
    }
    if (!intact) {
        warn_of_deletion(now);
    }
    // First, because a large export may outlast the stop.
    auto done = last && intact ? files_.record_stop(tree) : totem::Result<void>{};
    if (intact && (tree.summary().digest == compared_ || fingerprint_of(tree) == fingerprint_)) {
        compared_ = tree.summary().digest;
    } else {
        done = done ? refresh(now, tree) : done;
        next_at_ = now + pause_after_export(tree);
        if (done) {
            const totem::Instant affordable_at = charge_budget(now);
            // A backup job may copy the file at any time, so the pause lasts only while more than
            // half of the budget's savings are spent.
            const totem::Instant half_saved_at = paid_until_ - kBudgetSaved / 2;
            next_at_ = std::max(std::min(next_at_, half_saved_at), affordable_at);
        }
    }
    report(last && !intact && done ? files_.record_stop(tree) : done);
    finished_ = last && last_result_;
}

void LiveExport::end() {
    if (finished_ || !files_.read_record() || claimed_.exchange(true)) {
        return;
    }
    if (const auto recorded = files_.record_unfinished_stop(); !recorded) {
        log_(Severity::kWarning, recorded.error());
    }
}

// Charges the export that was just written. Returns when the budget has room for another, which
// for one that exceeds all that can be saved up is when this one is paid for.
totem::Instant LiveExport::charge_budget(totem::Instant now) {
    std::error_code error;
    const std::uintmax_t bytes = std::filesystem::file_size(files_.config_db(), error);
    using std::chrono::milliseconds;
    const milliseconds by_size(error ? 0 : 1000 * bytes / kBudgetBytesPerSecond);
    const milliseconds cost = std::max<milliseconds>(by_size, kShortestPause);
    paid_until_ = std::max(paid_until_, now) + cost;
    return paid_until_ - std::max<milliseconds>(kBudgetSaved - cost, {});
}

// The record accepts the old file and the new one until the rename is durable.
totem::Result<void> LiveExport::refresh(totem::Instant now, const TreeView& tree) {
    using Found = TakeoverFiles::Found;
    if (auto none = files_.read_record(); !none && files_.identify(none) == Found::kForeign) {
        return std::unexpected{
            "it has other files. Stop cfsd, and run cfsd --import-pmxcfs to take them, or cfsd "
            "--ignore-pmxcfs to keep those of /etc/pve"};
    }
    files_.remove_drafts();
    std::error_code error;
    const auto directory = std::filesystem::path(files_.config_db()).parent_path();
    const std::uint64_t needed = export_bytes(tree) + kExportReserveBytes;
    if (std::filesystem::space(directory, error).available < needed) {
        return std::unexpected{
            totem::text("{} has less than {} MiB free", directory.string(), needed >> 20U)};
    }
    DatabaseDraft draft(files_.config_db());
    if (const auto written = draft.write(tree, DatabaseDraft::Purpose::kExport); !written) {
        return std::unexpected{written.error().text};
    }
    TakeoverFiles exclusive(line_);
    auto done = exclusive.lock();
    auto record = files_.read_record();
    const Found found = files_.identify(record);
    if (found != Found::kKnown || record->event != "exported" || export_is_newer()) {
        done = done ? save_previous(now, found, tree) : done;
        record = {"exported", {}, {}, {}};
    }
    record->exported = hex_of(draft.digest());
    done = done ? files_.write_record(*record) : done;
    if (!done) {
        return done;
    }
    files_.remove_logs();
    if (const auto published = draft.publish(true); !published) {
        return std::unexpected{published.error().text};
    }
    started_empty_ = false;
    in_place_ = true;
    const std::string stamp = files_.stamp();
    done = files_.write_record({"exported", record->exported, stamp, {}});
    stamp_ = done ? stamp : "";
    fingerprint_ = fingerprint_of(tree);
    compared_ = tree.summary().digest;
    return done;
}

// If cfs.db was lost or set back, the export of the last run may be the only copy of some files.
bool LiveExport::export_is_newer() const {
    if (!fingerprint_.empty()) {
        return false;
    }
    const auto read = read_pmxcfs_database(files_.config_db());
    return !read || read->state.tree().version() > first_version_;
}

// pmxcfs would start empty the next time, and administrators count on that.
void LiveExport::warn_of_deletion(totem::Instant now) {
    if (files_.has_config_db() || !std::exchange(in_place_, false)) {
        return;
    }
    log_(
        Severity::kWarning,
        "config.db was deleted while cfsd ran, which has no effect on /etc/pve. To start this node "
        "without its files, first stop cfsd, then delete config.db, and then start cfsd");
    alerts_->raise({.cause = Alerts::Cause::kConfigDbReplaced, .variant = "deleted"},
                   now + std::chrono::hours(1));
}

// A node that has fetched its files again, or has joined another cluster, has lost nothing.
void LiveExport::warn_of_lost_files(totem::Instant now, const std::string& saved,
                                    const TreeView& tree) {
    const auto read = read_pmxcfs_database(saved);
    if (!read || read->state.tree().version() <= tree.version() ||
        cluster_file_of(read->state.tree()) != cluster_file_of(tree)) {
        return;
    }
    alerts_->raise({.cause = Alerts::Cause::kFilesReset,
                    .evidence = "The previous files are in " + saved + "."},
                   now + std::chrono::hours(24));
}

totem::Result<void> LiveExport::save_previous(totem::Instant now, TakeoverFiles::Found found,
                                              const TreeView& tree) {
    using Found = TakeoverFiles::Found;
    std::string saved;
    if (claimed_.exchange(true)) {
        return std::unexpected{"cfsd is stopping"};
    }
    auto done = files_.move_away(files_.config_db(), saved);
    claimed_ = false;
    in_place_ = files_.has_config_db();
    if (!done || saved.empty()) {
        return done;
    }
    if (found != Found::kDamaged && found != Found::kForeign) {
        log_(Severity::kNotice, "the previous config.db is now " + saved);
        if (started_empty_) {
            warn_of_lost_files(now, saved, tree);
        }
        return {};
    }
    const std::string what = found == Found::kDamaged ? "damaged" : "replaced while cfsd ran";
    log_(Severity::kWarning, "config.db was " + what + ", and is now " + saved);
    alerts_->raise({.cause = Alerts::Cause::kConfigDbReplaced,
                    .detail = what,
                    .evidence = "That file is now " + saved + "."},
                   now + std::chrono::hours(1));
    return {};
}

void LiveExport::report(const totem::Result<void>& done) {
    if (std::exchange(last_result_, done) == done) {
        return;
    }
    if (done) {
        log_(Severity::kNotice, files_.config_db() + " is up to date again");
        alerts_->clear(Alerts::Cause::kConfigDbStale);
        return;
    }
    log_(Severity::kError, files_.config_db() + " is out of date: " + done.error());
    alerts_->raise({.cause = Alerts::Cause::kConfigDbStale,
                    .evidence = "cfsd cannot replace it: " + done.error() + "."});
}

}  // namespace cfs
