#include "pvecm/history/directory_revert.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <ostream>
#include <set>
#include <sstream>

#include "cfs/backup/tree_stream.h"
#include "cfs/core/tree/access.h"
#include "pvecm/backup/file_listing.h"
#include "pvecm/backup/snapshot.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/dialog/progress.h"
#include "pvecm/history/file_lock.h"
#include "pvecm/membership/node_directory.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace pvecm {

namespace directory_revert {
namespace {

namespace fs = std::filesystem;
using totem::shell_word;

constexpr const char* kCreate = "create";
constexpr const char* kSkip = "skip";  // something else is in its place
constexpr const char* kLost = "lost";  // the history lacks its content

struct Step {
    std::string action;
    RestoreResult done{};
    std::optional<FileContent> content{};  // for kCreate; none: a directory
};

// NAME for a path in /nodes/NAME/; otherwise empty.
std::string node_in(const std::string& path) {
    constexpr std::string_view kNodes = "/nodes/";
    const std::size_t end = path.find('/', kNodes.size());
    const bool inside = path.starts_with(kNodes) && end != std::string::npos;
    return inside ? path.substr(kNodes.size(), end - kNodes.size()) : "";
}

std::optional<std::uint32_t> guest_at(const fs::path& file) {
    const std::string node = node_in(file);
    const bool placed = is_node_name(node) &&
                        file.parent_path().parent_path() == "/nodes/" + node &&
                        cfs::guest_type(file.parent_path().filename().string());
    return placed ? cfs::guest_id(file.filename().string()) : std::nullopt;
}

class Revert {
  public:
    Revert(Context& context, const Values& values, const FilesStatus& status, const RemovalRun& run,
           const cfs::TreeView& tree)
        : context_(&context),
          values_(&values),
          status_(&status),
          run_(&run),
          tree_(&tree),
          cfsd_(context),
          writer_(cfsd_.mount(), FileWriter::Target::kMount),
          history_(cfsd_, status, run.node) {}

    int run() {
        if (const auto done = plan_files(); !done) {
            return fail(done.error().text + ". Nothing was restored");
        }
        plan_directories();
        if (run_->removals.empty() && (plan_.empty() || run_->end)) {
            const std::string version =
                run_->end ? totem::text(" with version {}", *run_->end) : "";
            return fail("the history has no removal" + version + " below " + label() +
                        history_.see_log(run_->directory));
        }
        if (!values_->flag("dry-run") && count(kCreate) != 0 && !values_->flag("yes")) {
            if (!agreed()) {
                return fail("nothing was restored (in scripts: pvecm revert -yes)", kFailed);
            }
        } else {
            context_->err << heading();
        }
        if (!values_->flag("dry-run")) {
            apply();
        }
        return report();
    }

  private:
    [[nodiscard]] int fail(const std::string& text, int exit_code = kRefused) const {
        context_->err << text << '\n';
        return exit_code;
    }

    [[nodiscard]] std::string label() const {
        return printable_path(cfsd_.mount() + run_->directory);
    }

    [[nodiscard]] std::ptrdiff_t count(const char* action) const {
        return std::ranges::count_if(
            plan_, [action](const auto& each) { return each.second.action == action; });
    }

    // ---- the plan -------------------------------------------------------------------------------

    [[nodiscard]] Cfsd::Result<void> plan_files() {
        for (const cfs::Guest& guest : tree_->guests()) {
            guests_[guest.id] = tree_->path_of(guest.file->inode);
        }
        std::set<std::string> seen;  // of several removals of one file, the last counts
        dialog::Progress progress(*context_, "Reading the history", run_->removals.size());
        for (const FileVersion& removal : run_->removals) {
            progress.count_step();
            if (!seen.insert(removal.path).second) {
                continue;
            }
            if (removal.previous == 0) {
                plan_file(removal.path, std::nullopt);
            } else if (const auto change = history_.own_change_of(removal)) {
                plan_file(removal.path, change->before);
            } else {
                return std::unexpected{change.error()};
            }
        }
        return {};
    }

    void plan_file(const std::string& path, const std::optional<FileContent>& old) {
        const auto leave = [&](const char* action, const std::string& reason) {
            plan_[path] = {action, {{}, reason}};
        };
        const cfs::EntryRef now = tree_->resolve(path);
        const auto guest = guest_at(path);
        if (now && old && !now->is_directory() &&
            now->content.digest() ==
                cfs::content_of_bytes(std::as_bytes(std::span(old->bytes))).digest()) {
            return;
        }
        if (now) {
            leave(kSkip, old ? "it exists with other content: see " +
                                   history_.command("diff", path, old->version.number)
                             : "it exists again");
        } else if (path == "/corosync.conf") {
            leave(kSkip, "it may be outdated. Copy this node's file: cp " +
                             shell_word(context_->config.path()) + ' ' +
                             shell_word(context_->shared_config_path));
        } else if (guest && guests_.contains(*guest)) {
            leave(kSkip, "this guest has the file " + file_label(guests_.at(*guest)));
        } else if (!old) {
            leave(kLost, cfs::is_private(path) ? "priv keeps no old content"
                                               : "its content is no longer kept");
        } else {
            plan_[path] = {kCreate, {}, old};
            if (guest) {
                guests_[*guest] = path;
            }
        }
    }

    // The history knows no directories, but Proxmox needs these even if they are empty.
    void plan_directories() {
        std::set<std::string> nodes;
        for (const cfs::control::NodeName& member : status_->names) {
            nodes.insert(member.name);
        }
        for (const FileVersion& removal : run_->removals) {
            nodes.insert(node_in(removal.path));
        }
        std::erase_if(nodes, [](const std::string& name) { return !is_node_name(name); });
        const auto need = [this](const std::string& path) {
            if ((path + '/').starts_with(run_->directory + '/') && !tree_->resolve(path)) {
                plan_.emplace(path, Step{kCreate});
            }
        };
        need("/priv");
        for (const std::string& node : nodes) {
            for (const char* name : membership::kNodeSubdirectories) {
                need("/nodes/" + node + '/' + name);
            }
        }
    }

    // ---- writing --------------------------------------------------------------------------------

    void apply() {
        // HA's files come last, so that it finds the guests and storages that they name.
        std::map<std::pair<bool, std::string>, std::vector<std::string>> by_lock;
        const std::string this_node = membership::local_node_name(*context_);
        for (auto& [path, step] : plan_) {
            if (step.action == kCreate) {
                const std::string lock = lock_for_file(path, this_node);
                by_lock[{lock == kHaLock, lock}].push_back(path);
            } else {
                step.done.result = step.action == kSkip ? "skipped" : kLost;
            }
        }
        if (!by_lock.empty()) {
            context_->host.log("revert by " + context_->host.operator_name() +
                               ": Restoring the files that were removed below " + label() + '.');
        }
        dialog::Progress progress(*context_, "Restoring", static_cast<std::size_t>(count(kCreate)));
        for (const auto& [order, paths] : by_lock) {
            const auto lock = FileLock::take(*context_, order.second);
            for (const std::string& path : paths) {
                Step& step = plan_.at(path);
                step.done = lock ? create(path, step) : RestoreResult{"failed", lock.error()};
                progress.count_step();
            }
        }
    }

    [[nodiscard]] RestoreResult create(const std::string& path, const Step& step) {
        const std::string type(step.content ? cfs::control::kRegular : cfs::control::kDirectory);
        const SavedFile file{
            {path, type}, SavedFile::kMissing, step.content && step.content->version.owner_only};
        const auto read = [&step](const cfs::control::File& /*file*/) {
            return step.content->bytes;
        };
        return restore_file(writer_, file, {.read = read});
    }

    // ---- output ---------------------------------------------------------------------------------

    [[nodiscard]] std::string heading() const {
        if (run_->removals.empty()) {
            return "The history has no removal below " + label() + ".\n";
        }
        const FileVersion& last = run_->removals.front();
        std::string text = totem::text("Removals below {}, ending at {}: {}.\n", label(),
                                       file_time_text(last.time), run_->removals.size());
        if (!run_->exact()) {
            text +=
                "warning: this history noticed them only by catching up. Its files may be "
                "outdated, or may have been removed on purpose earlier.\n";
        }
        return text;
    }

    void list(FileListing listing) const {
        for (const auto& [path, step] : plan_) {
            listing.add(path, step.action, step.done);
        }
        listing.finish();
    }

    [[nodiscard]] bool agreed() const {
        std::ostringstream text;
        list({text, cfsd_.mount()});
        text << heading() << "Files and directories to create, on all nodes: " << count(kCreate)
             << ". Go on?";
        return dialog::agrees(*context_, {.text = text.str(),
                                          .unattended = dialog::Unattended::kRefusesUnlessPiped,
                                          .on_stderr = true});
    }

    [[nodiscard]] bool stays_missing(const std::string& path) const {
        return !tree_->resolve(path) && !plan_.contains(path);
    }

    void search_history(const std::function<bool(const FileVersion&)>& visit) const {
        if (const auto done = history_.visit(run_->directory, visit); !done) {
            context_->err << "warning: more files may be missing: " << done.error().text << '\n';
        }
    }

    // Those that have left the directory during the run, or since.
    void name_moved_files() const {
        const std::uint64_t start = run_->removals.empty() ? 0 : run_->removals.back().time;
        std::map<std::string, std::string> moved;
        search_history([&](const FileVersion& version) {
            if (version.time + RemovalRun::kPauseSecondsMax < start) {
                return version.number > run_->removals.back().number;  // clocks may differ
            }
            if (version.action == cfs::control::action::kMovedAway &&
                !version.other.starts_with(run_->directory + '/') && stays_missing(version.path)) {
                moved.emplace(version.path, version.other);
            }
            return true;
        });
        if (!moved.empty()) {
            context_->err << "Files that were moved away, and are not brought back: "
                          << moved.size() << ". " << file_label(moved.begin()->first)
                          << " was moved to " << file_label(moved.begin()->second)
                          << history_.see_log(run_->directory) << '\n';
        }
    }

    // The newest one of which a file is still missing.
    void name_earlier_run() const {
        const auto& earlier = run_->earlier;
        if (!earlier) {
            return;
        }
        RemovalRun older{run_->directory, earlier->number};
        bool found = false;
        search_history([&](const FileVersion& version) {
            if (!older.add(version)) {
                older.removals.assign(1, version);
            }
            found = !older.removals.empty() && stays_missing(older.removals.back().path);
            return !found;
        });
        if (found) {
            const FileVersion& last = older.removals.front();
            context_->err << "Earlier removals ended at " << file_time_text(last.time)
                          << ". To list them: "
                          << history_.command("revert", run_->directory, last.number)
                          << " -dry-run\n";
        }
    }

    [[nodiscard]] int report() const {
        list({context_->out, cfsd_.mount(), *values_, {{"path", run_->directory}}});
        context_->err << writer_.closed_text();
        name_moved_files();
        name_earlier_run();
        if (count(kLost) != 0) {
            context_->err
                << "Files that the history cannot bring back: " << count(kLost)
                << ". They may be in a file of pvecm backup, in a host's backup of "
                   "/var/lib/pve-cluster/config.db, or in that file on a node that has been off "
                   "since. Copy it before that node reconnects. Then run: pvecm restore FILE "
                   "PATH\n";
        }
        const auto failed = std::ranges::count_if(
            plan_, [](const auto& each) { return each.second.done.result == "failed"; });
        if (failed != 0) {
            return fail(not_restored_text(static_cast<std::size_t>(failed)));
        }
        return count(kLost) == 0 || values_->flag("dry-run") ? kDone : kRefused;
    }

    Context* context_;
    const Values* values_;
    const FilesStatus* status_;
    const RemovalRun* run_;
    const cfs::TreeView* tree_;  // the files before the revert
    Cfsd cfsd_;
    FileWriter writer_;
    FileHistory history_;
    std::map<std::string, Step> plan_;             // by path
    std::map<std::uint32_t, std::string> guests_;  // each one's path, present or planned
};

}  // namespace
}  // namespace directory_revert

int revert_directory(Context& context, const Values& values, const FilesStatus& status,
                     const RemovalRun& run) {
    const auto current = fetch_tree(Cfsd(context));
    if (!current) {
        context.err << current.error().text << '\n';
        return kRefused;
    }
    return directory_revert::Revert(context, values, status, run, current->tree()).run();
}

}  // namespace pvecm
