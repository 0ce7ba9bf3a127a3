// `pvecm backup FILE` writes this node's files, as of one instant, to a file. `pvecm restore FILE`
// brings them back through the mount, as ordinary replicated writes. It first saves the present
// files, if it replaces or removes any.
//
// Exit status: 0 done; 1 cfsd refuses or does not answer, or a file was not restored; 255
// otherwise.
#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ostream>
#include <sstream>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cfs/backup/cfsd_reader.h"
#include "cfs/backup/pmxcfs_reader.h"
#include "cfs/backup/pmxcfs_writer.h"
#include "cfs/core/tree/cluster_id.h"
#include "pvecm/backup/closed_files.h"
#include "pvecm/backup/file_listing.h"
#include "pvecm/backup/restore_plan.h"
#include "pvecm/backup/running_ha.h"
#include "pvecm/backup/snapshot.h"
#include "pvecm/backup/undo_copy.h"
#include "pvecm/commands/all.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/conflict/restore.h"
#include "pvecm/membership/witness.h"
#include "pvecm/tree_path.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totemctl/health/mount_probe.h"

namespace pvecm {

namespace backup {
namespace {

namespace control = cfs::control;
namespace fs = std::filesystem;

int fail(Context& context, const std::string& text, int exit_code = kFailed) {
    context.err << text << '\n';
    return exit_code;
}

// ---- backup -------------------------------------------------------------------------------------

Result<void> check_backup_target(const std::string& path, const std::string& mount, bool force) {
    if (!fs::path(path).has_filename()) {
        return std::unexpected{"'" + path + "' is no file name"};
    }
    std::error_code error;
    const fs::path real = fs::weakly_canonical(fs::absolute(path), error);
    if (real.string().starts_with(mount + '/')) {
        return std::unexpected{"'" + path + "' is inside " + mount + ": name a file outside it"};
    }
    const fs::file_status status = fs::symlink_status(path, error);
    if (fs::exists(status) && !fs::is_regular_file(status)) {
        return std::unexpected{"'" + path + "' exists and is no regular file: name a new file"};
    }
    if (fs::exists(path + "-wal", error)) {
        return std::unexpected{"'" + path + "' is a database with a log, '" + path +
                               "-wal': name a new file"};
    }
    return fs::exists(status) && !force
               ? std::unexpected{"'" + path + "' exists: -force replaces it"}
               : Result<void>{};
}

int run_backup(Context& context, const Values& values) {
    const Cfsd cfsd(context);
    const std::string& path = values.text("file");
    const bool force = values.flag("force");
    if (const auto fit = check_backup_target(path, cfsd.mount(), force); !fit) {
        return fail(context, fit.error());
    }
    const FilesStatus status = cfsd.status();
    const auto state = fetch_tree(cfsd);
    if (!state) {
        return fail(context, state.error().text, kRefused);
    }
    const cfs::TreeView& tree = state->tree();
    cfs::DatabaseDraft draft(path);
    auto written = draft.write(tree, cfs::DatabaseDraft::Purpose::kBackup);
    written = written ? draft.publish(force) : written;
    if (!written) {
        return fail(context, written.error().text);
    }
    if (!cfsd.takes_writes(status)) {
        context.err << "warning: this node is read-only (" << status.reason_text
                    << "), so the backup may lack recent changes\n";
    }
    const cfs::Summary& summary = tree.summary();
    if (values.flag("json")) {
        context.out << json_output({{"file", path},
                                    {"entries", summary.inodes - 1},
                                    {"bytes", summary.bytes},
                                    {"version", tree.version()},
                                    {"writable", status.writable}});
    } else {
        context.out << "Saved " << summary.inodes - 1 << " files and directories (" << summary.bytes
                    << " bytes) to " << printable_path(path) << ".\n";
    }
    return kDone;
}

// ---- restore ------------------------------------------------------------------------------------

std::string action_of(const SavedFile& step) {
    if (step.file.type == control::kRemoved) {
        return "remove";
    }
    return step.current == SavedFile::kMissing ? "create" : "replace";
}

class Restoration {
  public:
    Restoration(Context& context, const Values& values, const cfs::TreeView& backup)
        : context_(&context),
          values_(&values),
          backup_(&backup),
          cfsd_(context),
          to_(values.find("to")),
          directory_(to_ != nullptr ? *to_ : cfsd_.mount()) {}

    int run() {
        const auto current = to_ != nullptr ? cfs::State{} : fetch_tree(cfsd_);
        if (!current) {
            return fail(*context_, current.error().text, kRefused);
        }
        RestoreScope scope{{}, values_->flag("keep-new")};
        for (const std::string& typed : values_->rest()) {
            const auto path = find_in_tree(cfsd_.mount(), typed, [this](const std::string& each) {
                return static_cast<bool>(backup_->resolve(each));
            });
            if (!path) {
                return fail(*context_, "'" + printable_path(typed) + "' is not in the backup");
            }
            scope.paths.push_back(*path);
        }
        plan_ = plan_restore(*backup_, current->tree(), scope);
        if (to_ == nullptr) {
            leave_out_ring_configuration();
            leave_out_id(current->tree(), scope);
            keep_witness_directories();
        }
        if (is_emptied()) {
            return fail(*context_, values_->text("file") +
                                       ": it holds no files, so nothing was restored. Use another "
                                       "backup, or another node's config.db");
        }
        const int status = carry_out(current->tree(), scope);
        if (status == kDone && to_ == nullptr && !values_->flag("json")) {
            context_->out.flush();
            context_->err << FileWriter(directory_, FileWriter::Target::kMount)
                                 .still_closed_text(
                                     closed_since(*backup_, current->tree(), scope, plan_));
        }
        return status;
    }

  private:
    [[nodiscard]] int carry_out(const cfs::TreeView& current, const RestoreScope& scope) {
        if (values_->flag("dry-run") || plan_.empty()) {
            list(output());
            return kDone;
        }
        int refusal = to_ != nullptr ? make_directory() : check_cluster(current, scope);
        refusal = refusal == kDone ? confirm() : refusal;
        if (refusal == kDone && files_lost() != 0) {
            refusal = save_present_files(scope);
        }
        if (refusal == kDone && to_ == nullptr) {
            close_returning_files(*context_, plan_);
        }
        return refusal != kDone ? refusal : apply();
    }

    // How many the plan replaces or removes.
    [[nodiscard]] std::ptrdiff_t files_lost() const {
        return std::ranges::count_if(
            plan_, [](const SavedFile& step) { return step.current != SavedFile::kMissing; });
    }

    // They are read again, since the question may have been open for long.
    [[nodiscard]] int save_present_files(const RestoreScope& scope) {
        const std::string refusal =
            "nothing was restored, because the present files cannot be saved: ";
        const auto present = fetch_tree(cfsd_);
        if (!present) {
            return fail(*context_, refusal + present.error().text, kRefused);
        }
        const auto copy = save_undo_copy(*context_, present->tree(), values_->text("file"));
        if (!copy) {
            return fail(*context_, refusal + copy.error() +
                                       ". Repeat the command once the cause is gone, or extract "
                                       "the files elsewhere with -to");
        }
        undo_file_ = *copy;
        undo_command_ = undo_command(present->tree(), scope.paths);
        context_->err << "Saved the present files to " << undo_file_ << ".\n" << std::flush;
        return kDone;
    }

    // A path that the copy lacks would make the command fail. Without any, it would restore all.
    [[nodiscard]] std::string undo_command(const cfs::TreeView& copy,
                                           std::vector<std::string> paths) const {
        const auto is_missing = [&](const std::string& path) { return !copy.resolve(path); };
        if (!std::ranges::all_of(paths, is_missing)) {
            std::erase_if(paths, is_missing);
        }
        std::string command = "pvecm restore " + totem::shell_word(undo_file_);
        for (const std::string& path : paths) {
            command += ' ' + totem::shell_word(directory_ + path);
        }
        return command;
    }

    // A config.db has no checksum. One without any file must not empty the cluster.
    [[nodiscard]] bool is_emptied() const {
        bool has_file = false;
        backup_->visit_entries(cfs::kRootInode, [&](const cfs::EntryRef& entry) {
            has_file = !entry->is_directory() && !cfs::is_cluster_id(entry->parent, entry->name);
            return !has_file;
        });
        const bool removes = std::ranges::any_of(
            plan_, [](const SavedFile& step) { return step.file.type == control::kRemoved; });
        return !has_file && (removes || !cfs::has_more_than_id(*backup_));
    }

    // An old node list would be refused for its version, or break the cluster.
    void leave_out_ring_configuration() {
        const auto is_configuration = [](const SavedFile& step) {
            return step.file.path == "/corosync.conf";
        };
        const auto found = std::ranges::find_if(plan_, is_configuration);
        if (found == plan_.end()) {
            return;
        }
        const bool deleted = found->current == SavedFile::kMissing && context_->config.exists();
        std::erase_if(plan_, is_configuration);
        if (deleted) {
            context_->err << "corosync.conf is missing, and is not restored because the backup's "
                             "may be outdated. Copy this node's file: cp "
                          << context_->config.path() << ' ' << context_->shared_config_path << '\n';
        } else {
            context_->err << "corosync.conf differs from the backup's, and stays as it is. To go "
                             "back, extract it with -to and use pvecm config apply.\n";
        }
    }

    // A node that has joined since the backup makes its directory again at a boot, but a witness
    // does not.
    void keep_witness_directories() {
        const std::string config = totemctl::health::text_or_empty(context_->config.path());
        for (const std::string& name : membership::witnesses_in(config)) {
            std::erase_if(plan_, [&name](const SavedFile& step) {
                const std::string path = step.file.path + '/';
                return step.file.type == control::kRemoved &&
                       (path == "/nodes/" || path.starts_with("/nodes/" + name + '/'));
            });
        }
    }

    // Only cfsd writes the id, also where there is none at the moment.
    void leave_out_id(const cfs::TreeView& current, const RestoreScope& scope) {
        const std::string path(cfs::kClusterIdPath);
        const cfs::EntryRef saved = backup_->resolve(path);
        const cfs::EntryRef now = current.resolve(path);
        if (cfs::holds_cluster_id(saved) && scope.covers(path) &&
            (!now || now->content.digest() != saved->content.digest())) {
            std::erase_if(plan_, [&](const SavedFile& step) { return step.file.path == path; });
            context_->err << "cluster-id differs from the backup's, and stays as it is.\n";
        }
    }

    [[nodiscard]] FileListing output() const {
        nlohmann::ordered_json head{{"file", values_->text("file")}};
        if (!undo_file_.empty()) {
            head["undo_file"] = undo_file_;
        }
        return {context_->out, directory_, *values_, head};
    }

    // Without `results`, it lists the plan.
    void list(FileListing listing, const std::vector<RestoreResult>& results = {}) const {
        for (std::size_t i = 0; i < plan_.size(); ++i) {
            listing.add(plan_[i].file.path, action_of(plan_[i]),
                        results.empty() ? RestoreResult{} : results[i]);
        }
        listing.finish();
    }

    [[nodiscard]] int make_directory() const {
        if (::mkdir(directory_.c_str(), S_IRWXU) == 0) {
            return kDone;
        }
        const std::string why = std::generic_category().message(errno);
        return fail(*context_, "-to needs a new directory: '" + directory_ + "': " + why);
    }

    [[nodiscard]] int check_cluster(const cfs::TreeView& current, const RestoreScope& scope) const {
        if (const FilesStatus status = cfsd_.status(); !cfsd_.takes_writes(status)) {
            return fail(*context_,
                        directory_ + " is read-only (" + status.reason_text +
                            "): see pvecm status, or extract the files elsewhere with -to",
                        kRefused);
        }
        const std::string sign =
            would_mislead_ha(current, scope, plan_) ? sign_of_ha(*context_, *backup_, current) : "";
        if (sign.empty()) {
            return kDone;
        }
        return fail(*context_,
                    "nothing was restored, because HA would act on half-restored files (" + sign +
                        "). Stop it first:\n"
                        "    on all nodes:       systemctl stop pve-ha-lrm\n"
                        "    then on all nodes:  systemctl stop pve-ha-crm\n"
                        "Single files can be restored while it runs: pvecm restore FILE PATH");
    }

    // Asks if anything would be replaced or removed.
    [[nodiscard]] int confirm() const {
        const auto lost = files_lost();
        if (lost == 0 || values_->flag("yes")) {
            return kDone;
        }
        std::ostringstream preview;
        preview.exceptions(std::ios::badbit);  // lack of memory must not shorten it silently
        list({preview, directory_});
        const dialog::Question question{
            .text = totem::text("{}Files to replace or remove, on all nodes: {}. Go on?",
                                std::move(preview).str(), lost),
            .unattended = dialog::Unattended::kRefusesUnlessPiped,
            .on_stderr = true};
        return dialog::agrees(*context_, question)
                   ? kDone
                   : fail(*context_, "nothing was restored (in scripts: pvecm restore -yes)");
    }

    [[nodiscard]] int apply() const {
        const auto read = [this](const control::File& file) -> Cfsd::Result<std::string> {
            std::string content(file.size, '\0');
            backup_->resolve(file.path)->content.read(0,
                                                      std::as_writable_bytes(std::span(content)));
            return content;
        };
        FileWriter writer(directory_,
                          to_ != nullptr ? FileWriter::Target::kCopy : FileWriter::Target::kMount);
        const auto results = restore_files(*context_, writer, plan_, {true, read});
        list(output(), results);
        context_->out.flush();
        context_->err << writer.closed_text();
        if (!undo_command_.empty()) {
            context_->err << "To undo this restore: " << undo_command_ << '\n';
        }
        const auto failed = static_cast<std::size_t>(std::ranges::count_if(
            results, [](const RestoreResult& each) { return !each.reason.empty(); }));
        if (to_ == nullptr) {
            context_->host.log(printable_path(values_->text("file")) + " was restored by " +
                               context_->host.operator_name());
        }
        return failed == 0 ? kDone : fail(*context_, not_restored_text(failed), kRefused);
    }

    Context* context_;
    const Values* values_;
    const cfs::TreeView* backup_;
    Cfsd cfsd_;
    const std::string* to_;  // null: into the mount
    std::string directory_;
    std::vector<SavedFile> plan_;
    std::string undo_file_;  // empty, like the next: the present files were not saved
    std::string undo_command_;
};

int run_restore(Context& context, const Values& values) {
    ::prctl(PR_SET_NAME, "pvecm restore");  // the program that the history shows
    const std::string& path = values.text("file");
    const auto backup = cfs::read_pmxcfs_database(path);
    if (std::error_code error; !backup && std::filesystem::path(path).filename() == "cfs.db" &&
                               std::filesystem::is_regular_file(path, error)) {
        const auto saved = cfs::read_cfsd_database(std::filesystem::absolute(path, error));
        return saved ? Restoration(context, values, saved->tree()).run()
                     : fail(context, saved.error());
    }
    if (!backup) {
        return fail(context, backup.error().text);
    }
    if (backup->checksum_failed) {
        return fail(context, path + ": damaged: its files do not match its checksum");
    }
    for (const std::string& note : backup->notes) {
        context.err << note << '\n';
    }
    return Restoration(context, values, backup->state.tree()).run();
}

constexpr Parameter kJson{"json", Format::kFlag, "Print JSON."};

}  // namespace
}  // namespace backup

Command backup_command() {
    return {
        "backup",
        "Save all files of /etc/pve, as of one instant, to a file with mode 0600.",
        {.arguments = {{"file", Format::kText, "The backup to write."}},
         .options = {{"force", Format::kFlag, "Replace the file if it exists."}, backup::kJson}},
        backup::run_backup};
}

Command restore_command() {
    return {
        "restore",
        "Make /etc/pve, or the named files and directories, equal to a backup.",
        {.arguments = {{"file", Format::kText, "A backup, or a config.db of pmxcfs."}},
         .options = {{"dry-run", Format::kFlag, "Only list what would change."},
                     {"keep-new", Format::kFlag, "Do not remove files that the backup lacks."},
                     {"to", Format::kText, "Extract the files into this new directory instead."},
                     {"yes", Format::kFlag, "Do not ask before replacing or removing files."},
                     backup::kJson},
         .rest = "path"},
        backup::run_restore};
}

}  // namespace pvecm
