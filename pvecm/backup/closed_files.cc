#include "pvecm/backup/closed_files.h"

#include <ostream>
#include <set>

#include "cfs/core/tree/access.h"
#include "pvecm/history/file_history.h"

namespace pvecm {

namespace {

Cfsd::Result<bool> has_held_a_file(const FileHistory& history, const std::string& directory) {
    bool held = false;
    const auto visited = history.visit(directory, [&held](const FileVersion& /*version*/) {
        held = true;
        return false;
    });
    if (!visited) {
        return std::unexpected{visited.error()};
    }
    return held;
}

}  // namespace

void close_returning_files(const Context& context, std::vector<SavedFile>& plan) {
    const Cfsd cfsd(context);
    const FilesStatus status = cfsd.status();
    const FileHistory history(cfsd, status, 0);
    for (SavedFile& step : plan) {
        if (step.current != SavedFile::kMissing || step.owner_only ||
            cfs::is_private(step.file.path)) {
            continue;
        }
        const bool directory = step.file.type == cfs::control::kDirectory;
        const auto closed = directory ? has_held_a_file(history, step.file.path)
                                      : history.was_closed(step.file.path);
        if (!closed) {
            context.err << "warning: removed files come back with the modes of the backup: "
                        << closed.error().text << '\n';
            return;
        }
        (directory ? step.mode_unknown : step.owner_only) = *closed;
    }
}

std::vector<SavedFile> kept_closed(const Context& context, std::vector<SavedFile> saved) {
    close_returning_files(context, saved);
    for (SavedFile& each : saved) {
        each.mode_unknown = false;
    }
    return saved;
}

std::vector<std::string> closed_since(const cfs::TreeView& backup, const cfs::TreeView& current,
                                      const RestoreScope& scope,
                                      const std::vector<SavedFile>& plan) {
    std::set<std::string> closed;
    current.visit_entries(cfs::kRootInode, [&](const cfs::EntryRef& entry) {
        if (entry->owner_only) {
            closed.insert(current.path_of(entry->inode));
        }
        return true;
    });
    for (const SavedFile& step : plan) {
        if (step.owner_only) {
            closed.insert(step.file.path);
        }
    }
    std::erase_if(closed, [&](const std::string& path) {
        const cfs::EntryRef saved = backup.resolve(path);
        return !saved || saved->owner_only || !scope.covers(path);
    });
    return {closed.begin(), closed.end()};
}

}  // namespace pvecm
