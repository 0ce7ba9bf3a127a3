#include "cfs/history/tracker.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "cfs/core/replica/replica_changes.h"
#include "cfs/core/tree/access.h"
#include "cfs/core/tree/ha_status.h"

namespace cfs::file_history {

namespace {

// The longest pauses within one change, in whole seconds of the sender's clock.
constexpr std::uint64_t kPauseBetweenWrites = 60;
constexpr std::uint64_t kPauseBetweenCalls = 1;
// An empty file that lasts longer is no mere test for write access.
constexpr std::uint64_t kProbeSecondsMax = 2;
// Programs that buffer their output write multiples of this.
constexpr std::uint64_t kBufferBytes = 4096;
// After so many changes of a file without a pause, those between two reports are merged.
constexpr std::uint64_t kBurst = 100;
constexpr std::size_t kRecentMax = 4096;
constexpr std::size_t kPathBytesMax = 4096;

template <typename Kind>
bool is_kind(const Cause& cause) {
    return cause.kind == Change{Kind{}}.index();
}

std::uint64_t seconds_between(std::uint64_t a, std::uint64_t b) { return a > b ? a - b : b - a; }

std::string_view name_in(std::string_view path) { return path.substr(path.rfind('/') + 1); }
std::string_view directory_of(std::string_view path) { return path.substr(0, path.rfind('/')); }
bool has_part(std::string_view text, std::string_view part) { return text.contains(part); }

// Whether a new file that is renamed so was made for that purpose. One that becomes "NAME.old", or
// a guest that moves to another node, was not.
bool looks_temporary(std::string_view from, std::string_view to, bool replaces) {
    const std::string_view name = name_in(from);
    if (has_part(name_in(to), name)) {
        return false;
    }
    return replaces || has_part(name, "tmp") ||
           (directory_of(from) == directory_of(to) &&
            (name.starts_with('.') || has_part(name, name_in(to))));
}

bool is_of_directory(const Changed& change) {
    return (change.after ? change.after : change.before)->is_directory();
}

// kRootInode if there is none, or several, of which any may have carried a file.
Inode only_moved_directory(const std::vector<Changed>& changed) {
    const auto is_moved = [](const Changed& change) {
        return is_kind<Move>(change.cause) && change.after && change.after->is_directory();
    };
    const bool one = std::ranges::count_if(changed, is_moved) == 1;
    return one ? std::ranges::find_if(changed, is_moved)->inode : kRootInode;
}

// Empty for null. The entry's directory may exist in only one of the trees.
std::string path_after(const TreeView& before, const TreeView& after, const EntryRef& entry) {
    if (!entry) {
        return {};
    }
    if (entry->parent == kRootInode) {
        return '/' + entry->name;
    }
    std::string directory = after.path_of(entry->parent);
    if (directory.empty()) {
        directory = before.path_of(entry->parent);
    }
    return directory.empty() ? directory : directory + '/' + entry->name;
}

// What the rename at changed[at] replaced, or null.
EntryRef replaced_by(const std::vector<Changed>& changed, std::size_t at) {
    const bool found = at + 1 < changed.size() && !changed[at + 1].after &&
                       changed[at + 1].cause.version == changed[at].cause.version;
    return found ? changed[at + 1].before : nullptr;
}

// What the Put that made the file at changed[at] replaced, or null.
EntryRef replaced_by_put(const std::vector<Changed>& changed, std::size_t at) {
    const bool found = at != 0 && !changed[at - 1].after &&
                       changed[at - 1].cause.version == changed[at].cause.version;
    return found ? changed[at - 1].before : nullptr;
}

void merge_into(FileChange& earlier, FileChange later) {
    later.version.id = earlier.version.id;
    later.version.before = earlier.version.before;
    later.version.changes += earlier.version.changes;
    earlier.version = std::move(later.version);
    earlier.made_by = later.made_by;
}

}  // namespace

FileState state_of(const EntryRef& entry) {
    if (!entry || entry->is_directory()) {
        return {};
    }
    return {true, entry->owner_only, entry->content.size(), entry->content.digest()};
}

bool is_ignored(std::string_view path) {
    const std::string_view name = name_in(path);
    const bool swap = name.starts_with('.') && (name.ends_with(".swp") || name.ends_with(".swo") ||
                                                name.ends_with(".swx") || name.ends_with(".swpx"));
    return path.empty() || path.size() > kPathBytesMax || path.starts_with("/priv/lock/") ||
           is_ha_status(path) || name.ends_with('~') || swap;
}

void Tracker::restart_after(std::uint64_t id) {
    recent_.clear();
    withdrawn_.clear();
    reported_id_ = last_id_ = id + id % 2;
}

void Tracker::add(View view, const std::vector<Changed>& changed, std::uint64_t now) {
    now_ = now;
    const bool known = std::ranges::all_of(changed, [](const Changed& change) {
        return change.inode == kRootInode || change.carried || change.cause.node != totem::kNoNode;
    });
    if (known) {
        follow(*view, changed);
    } else {
        compare(*view, changed);
    }
    view_ = std::move(view);
}

// Paths are looked up in the trees before and after, so a directory must stay where it is.
bool Tracker::needs_own_trees(const std::vector<Changed>& changed) {
    return std::ranges::any_of(changed, [](const Changed& change) {
        const bool left =
            change.name_before != change.name_after || change.parent_before != change.parent_after;
        return change.cause.node == totem::kNoNode ||
               (change.before && change.before->is_directory() && left);
    });
}

void Tracker::jump_to(View view, std::uint64_t now) {
    std::vector<Changed> changed;
    if (view_->summary().inodes > 1 && view_->summary() != view->summary()) {
        compare_trees(*view_, *view, changed);
        add_carried(*view, changed);
    }
    add(std::move(view), changed, now);
}

// ---- from inodes to paths -----------------------------------------------------------------------

void Tracker::follow(const TreeView& view, const std::vector<Changed>& changed) {
    std::map<Inode, std::string> paths;  // of the files that changed since view_
    Cause directory_moved;
    const Inode carrier = only_moved_directory(changed);
    for (std::size_t at = 0; at < changed.size(); ++at) {
        const Changed& change = changed[at];
        if (is_of_directory(change)) {
            directory_moved = is_kind<Move>(change.cause) ? change.cause : directory_moved;
            continue;
        }
        const auto known = paths.find(change.inode);
        const std::string from =
            known != paths.end() ? known->second : view_->path_of(change.inode);
        const std::string to = path_after(*view_, view, change.after);
        paths[change.inode] = to;
        const Step step = change.carried
                              ? Step{change.before, change.after, directory_moved, carrier}
                              : Step{change.before, change.after, change.cause, change.inode};
        if (is_kind<Put>(step.cause)) {
            replace(to, {replaced_by_put(changed, at), change.after, step.cause, step.subject});
        } else if (!from.empty() && !to.empty() && from != to) {
            const EntryRef replaced = replaced_by(changed, at);
            rename(from, to, step, replaced);
            at += static_cast<std::size_t>(replaced != nullptr);
        } else if (!change.carried) {
            edit(from.empty() ? to : from, step);
        }
    }
}

void Tracker::compare(const TreeView& view, const std::vector<Changed>& changed) {
    // A new node has not seen these files being created.
    if (view_->summary().inodes == 1 || view_->summary() == view.summary()) {
        return;
    }
    std::set<std::string> paths;
    for (const Changed& change : changed) {
        paths.insert(view_->path_of(change.inode));
        paths.insert(view.path_of(change.inode));
    }
    std::multimap<std::uint64_t, std::pair<std::string, Step>> steps;  // by version
    for (const std::string& path : paths) {
        Step step{view_->resolve(path), view.resolve(path), {}};
        if (is_ignored(path) || state_of(step.before) == state_of(step.after)) {
            continue;
        }
        const bool exists = state_of(step.after).exists;
        step.cause.node = exists ? step.after->writer : totem::kNoNode;
        step.cause.time = exists ? step.after->mtime : now_;
        step.cause.version = exists ? step.after->version : view.version();
        steps.emplace(step.cause.version, std::pair{path, step});
    }
    for (const auto& each : steps) {
        FileChange& change = begin(each.second.first, each.second.second);
        change.version.source = Source::kCatchUp;
        change.made_by.reset();
    }
}

// ---- from operations to changes -----------------------------------------------------------------

bool Tracker::continues(const Recent& recent, const Step& step) {
    const Version& current = recent.current.version;
    const Cause& cause = step.cause;
    if (current.node != cause.node || current.source != Source::kOperations ||
        current.after != state_of(step.before)) {
        return false;
    }
    const std::uint64_t pause = seconds_between(current.time, cause.time);
    if (is_kind<Write>(cause)) {
        return recent.end == cause.begin && pause <= kPauseBetweenWrites;
    }
    if (pause > kPauseBetweenCalls) {
        return false;
    }
    if (is_kind<Truncate>(cause)) {
        return recent.end == step.after->content.size();
    }
    if (is_kind<Append>(cause)) {
        return recent.end == 0U || recent.more_to_append;
    }
    // A file that is removed and created again was replaced, as by install, tar and some editors.
    return is_kind<Create>(cause) || (is_kind<SetOwnerOnly>(cause) && !recent.mode_only);
}

void Tracker::edit(const std::string& path, const Step& step) {
    if (is_ignored(path) || is_kind<SetTime>(step.cause)) {
        return;
    }
    const auto found = recent_.find(path);
    if (found == recent_.end()) {
        begin(path, step);
        return;
    }
    Recent& recent = found->second;
    // Programs create and remove an empty file to see whether they may write.
    const bool probe = !step.after && step.before->content.size() == 0 &&
                       recent.created_id == recent.current.version.id &&
                       seconds_between(recent.created_time, step.cause.time) <= kProbeSecondsMax;
    if (continues(recent, step)) {
        extend(recent, step);
    } else if (!probe || !withdraw_temporary(path, step.cause.time)) {
        begin(path, step);
    }
}

void Tracker::rename(const std::string& from, const std::string& to, const Step& step,
                     const EntryRef& replaced) {
    const bool unlisted = is_ignored(from) || (looks_temporary(from, to, replaced != nullptr) &&
                                               withdraw_temporary(from, step.cause.time));
    if (!unlisted) {
        FileChange& left = begin(from, {step.before, nullptr, step.cause, step.subject});
        left.version.other = to.size() <= kPathBytesMax ? to : "";
        left.old = is_private(to) ? nullptr : left.old;
    }
    if (!is_ignored(to)) {
        begin(to, {replaced, step.after, step.cause, step.subject}).version.other =
            unlisted ? "" : from;
    }
}

// The file that a Put removes comes with an empty path, which is ignored.
void Tracker::replace(const std::string& path, const Step& step) {
    if (!is_ignored(path)) {
        begin(path, step);
    }
}

// False if the file is not new.
bool Tracker::withdraw_temporary(const std::string& path, std::uint64_t time) {
    const auto found = recent_.find(path);
    if (found == recent_.end() || found->second.created_id == 0 ||
        seconds_between(found->second.created_time, time) > kPauseBetweenWrites) {
        return false;
    }
    const std::uint64_t first = found->second.created_id;
    for (FileChange& change : found->second.ended) {
        if (change.version.id < first) {
            withdrawn_.push_back(std::move(change));  // of an earlier file, and still to report
        }
    }
    if (first <= reported_id_) {
        withdrawn_.push_back({{.id = first, .path = path}});
    }
    recent_.erase(found);
    return true;
}

FileChange& Tracker::begin(const std::string& path, const Step& step) {
    Recent& recent = recent_[path];
    if (recent.unreported && recent.begun > kBurst && !recent.ended.empty()) {
        merge_into(recent.ended.back(), std::move(recent.current));
        recent.created_id = 0;
    } else if (recent.unreported) {
        recent.ended.push_back(std::move(recent.current));
    }
    last_id_ += 2;
    const FileState before = state_of(step.before);
    recent.current = {{.id = last_id_, .path = path, .before = before},
                      before.exists && !is_private(path) ? step.before : nullptr};
    recent.begun += 1;
    recent.end.reset();
    recent.mode_only = is_kind<SetOwnerOnly>(step.cause);
    if (!before.exists || !step.after) {
        recent.created_id = step.after && is_kind<Create>(step.cause) ? last_id_ : 0;
        recent.created_time = step.cause.time;
    }
    extend(recent, step);
    return recent.current;
}

void Tracker::extend(Recent& recent, const Step& step) {
    Version& version = recent.current.version;
    const Cause& cause = step.cause;
    // A chmod that only completes a change does not make it that of another program.
    const bool completes =
        is_kind<SetOwnerOnly>(cause) && version.number != 0 && version.before != version.after;
    if (!completes) {
        recent.current.made_by = {cause.node, cause.version, cause.time, step.subject};
    }
    version.after = state_of(step.after);
    version.number = cause.version;
    version.time = cause.time;
    version.node = cause.node;
    recent.unreported = true;
    recent.seen_at = now_;
    recent.more_to_append = false;
    if (is_kind<Create>(cause)) {
        version.other.clear();
        recent.end = version.after.size;
    } else if (is_kind<Write>(cause)) {
        recent.end = cause.end;
    } else if (is_kind<Truncate>(cause)) {
        recent.end = version.after.size;
    } else if (is_kind<Append>(cause)) {
        recent.end.reset();
        recent.more_to_append =
            (version.after.size - step.before->content.size()) % kBufferBytes == 0;
    }
}

std::vector<FileChange> Tracker::take(std::uint64_t now) {
    std::vector<FileChange> all = std::exchange(withdrawn_, {});
    const bool crowded = recent_.size() > kRecentMax;
    std::erase_if(recent_, [&](const auto& each) {
        const Recent& recent = each.second;
        return !recent.unreported &&
               (crowded || seconds_between(recent.seen_at, now) > kPauseBetweenWrites);
    });
    for (auto& each : recent_) {
        Recent& recent = each.second;
        std::ranges::move(recent.ended, std::back_inserter(all));
        recent.ended.clear();
        if (!std::exchange(recent.unreported, false)) {
            continue;
        }
        all.push_back(recent.current);
        recent.current.made_by.reset();
        if (recent.current.version.before != recent.current.version.after) {
            recent.current.old = nullptr;
        }
    }
    std::erase_if(all, [this](const FileChange& change) {
        return change.version.id > reported_id_ && change.version.before == change.version.after;
    });
    std::ranges::sort(all, {}, [](const FileChange& change) { return change.version.id; });
    reported_id_ = last_id_;
    return all;
}

}  // namespace cfs::file_history
