#include "pvecm/backup/restore_plan.h"

#include <algorithm>
#include <set>

#include "cfs/core/tree/ha_status.h"

namespace pvecm {

namespace {

class RestorePlanner {
  public:
    RestorePlanner(const cfs::TreeView& backup, const cfs::TreeView& current,
                   const RestoreScope& scope)
        : backup_(&backup), current_(&current), scope_(&scope) {}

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

    static bool contains(const std::string& outer, const std::string& inner) {
        return (inner + '/').starts_with(outer + '/');
    }

    void compare(const std::string& path, const cfs::EntryRef& saved, const cfs::EntryRef& now) {
        const auto& paths = scope_->paths;
        const bool chosen = paths.empty() || std::ranges::any_of(paths, [&](const auto& each) {
                                return contains(each, path);
                            });
        const bool above =
            std::ranges::any_of(paths, [&](const auto& each) { return contains(path, each); });
        if ((!chosen && !above) || contains("/priv/lock", path) || (!saved && scope_->keep_new)) {
            return;
        }
        // HA would act on an old status, which may put a guest on a node that it has left.
        if (saved && now && cfs::is_ha_status(path) && !above) {
            return;
        }
        if (saved && now && saved->type != now->type) {
            compare(path, nullptr, now);
            compare(path, saved, nullptr);
            return;
        }
        // A directory above a chosen path is created if it is missing, and otherwise left alone.
        if (saved && (!now || (chosen && differs(*saved, *now)))) {
            const auto type =
                saved->is_directory() ? cfs::control::kDirectory : cfs::control::kRegular;
            plan_.push_back({{path, std::string(type), saved->content.size(), saved->mtime},
                             now ? SavedFile::kDiffers : SavedFile::kMissing,
                             saved->owner_only});
        } else if (!saved && chosen && path != "/priv") {
            plan_.push_back({{path, std::string(cfs::control::kRemoved)}, SavedFile::kPresent});
        }
        compare_children(path, saved, now);
    }

    static bool differs(const cfs::Entry& saved, const cfs::Entry& now) {
        return saved.content.digest() != now.content.digest() || saved.owner_only != now.owner_only;
    }

    const cfs::TreeView* backup_;
    const cfs::TreeView* current_;
    const RestoreScope* scope_;
    std::vector<SavedFile> plan_;
};

}  // namespace

std::vector<SavedFile> plan_restore(const cfs::TreeView& backup, const cfs::TreeView& current,
                                    const RestoreScope& scope) {
    RestorePlanner planner(backup, current, scope);
    planner.compare_children("", backup.find(cfs::kRootInode), current.find(cfs::kRootInode));
    return planner.take();
}

}  // namespace pvecm
