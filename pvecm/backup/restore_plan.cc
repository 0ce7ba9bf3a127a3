#include "pvecm/backup/restore_plan.h"

#include <algorithm>
#include <set>

#include "cfs/core/tree/access.h"
#include "cfs/core/tree/cluster_id.h"
#include "cfs/core/tree/ha_status.h"

namespace pvecm {

namespace {

bool is_within(const std::string& path, const std::string& directory) {
    return (path + '/').starts_with(directory + '/');
}

class RestorePlanner {
  public:
    RestorePlanner(const cfs::TreeView& backup, const cfs::TreeView& current,
                   const RestoreScope& scope)
        : backup_(&backup), current_(&current), scope_(&scope) {
        for (const cfs::Guest& guest : current.guests()) {
            if (!cfs::readable_by_group(current, *guest.file)) {
                closed_guests_.insert(guest.file->name);
            }
        }
    }

    // `saved` and `now` are the directories at `path`; either may be null.
    void compare_children(const std::string& path, const cfs::EntryRef& saved,
                          const cfs::EntryRef& now) {
        std::set<std::string> names;
        add_names(*backup_, saved, names);
        add_names(*current_, now, names);
        const std::string prefix = path + '/';
        for (const std::string& name : names) {
            compare(prefix + name, saved ? backup_->child(saved->inode, name) : nullptr,
                    now ? current_->child(now->inode, name) : nullptr);
        }
    }

    [[nodiscard]] std::vector<SavedFile> take() { return std::move(plan_); }

  private:
    static void add_names(const cfs::TreeView& tree, const cfs::EntryRef& directory,
                          std::set<std::string>& names) {
        if (directory) {
            tree.visit_children(directory->inode, {}, [&](const cfs::EntryRef& entry) {
                names.insert(entry->name);
                return true;
            });
        }
    }

    // A guest's file stays closed also if it goes back to another node.
    [[nodiscard]] bool is_closed_now(const std::string& path, const cfs::Entry& saved) const {
        const cfs::EntryRef now = current_->resolve(path);
        return now ? now->owner_only
                   : path.starts_with("/nodes/") && closed_guests_.contains(saved.name);
    }

    [[nodiscard]] bool leads_to_a_chosen_path(const std::string& directory) const {
        return std::ranges::any_of(scope_->paths,
                                   [&](const auto& path) { return is_within(path, directory); });
    }

    void restore(const std::string& path, const cfs::Entry& saved, bool exists) {
        const auto type = saved.is_directory() ? cfs::control::kDirectory : cfs::control::kRegular;
        plan_.push_back({{path, std::string(type), saved.content.size(), saved.mtime},
                         exists ? SavedFile::kDiffers : SavedFile::kMissing,
                         saved.owner_only || is_closed_now(path, saved)});
    }

    void compare(const std::string& path, const cfs::EntryRef& saved, const cfs::EntryRef& now) {
        const bool chosen = scope_->covers(path);
        const bool above = leads_to_a_chosen_path(path);
        if ((!chosen && !above) || is_within(path, "/priv/lock") || (!saved && scope_->keep_new)) {
            return;
        }
        // HA would act on an old status, which may put a guest on a node that it has left.
        if (saved && now && cfs::is_ha_status(path) && !above) {
            return;
        }
        if (path == cfs::kClusterIdPath && holds_cluster_id(now)) {
            return;  // only cfsd writes the id
        }
        if (saved && now && saved->type != now->type) {
            compare(path, nullptr, now);
            compare(path, saved, nullptr);
            return;
        }
        // A directory above a chosen path is created if it is missing, and otherwise left alone.
        if (saved && (!now || (chosen && differs(*saved, *now)))) {
            restore(path, *saved, now != nullptr);
        } else if (!saved && chosen && path != "/priv") {
            plan_.push_back({{path, std::string(cfs::control::kRemoved)}, SavedFile::kPresent});
        }
        compare_children(path, saved, now);
    }

    static bool differs(const cfs::Entry& saved, const cfs::Entry& now) {
        return saved.content.digest() != now.content.digest() ||
               (saved.owner_only && !now.owner_only);
    }

    const cfs::TreeView* backup_;
    const cfs::TreeView* current_;
    const RestoreScope* scope_;
    std::set<std::string> closed_guests_;  // the names of their files
    std::vector<SavedFile> plan_;
};

}  // namespace

bool RestoreScope::covers(const std::string& path) const {
    return paths.empty() ||
           std::ranges::any_of(paths, [&](const auto& each) { return is_within(path, each); });
}

std::vector<SavedFile> plan_restore(const cfs::TreeView& backup, const cfs::TreeView& current,
                                    const RestoreScope& scope) {
    RestorePlanner planner(backup, current, scope);
    planner.compare_children("", backup.find(cfs::kRootInode), current.find(cfs::kRootInode));
    return planner.take();
}

}  // namespace pvecm
