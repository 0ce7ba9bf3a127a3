#include "cfs/daemon/control/saved_changes.h"

#include <algorithm>
#include <set>

#include "cfs/core/replica/saved_reason.h"
#include "cfs/core/tree/ha_status.h"
#include "cfs/daemon/config_copy.h"
#include "cfs/daemon/control/file_pages.h"

namespace cfs {

namespace {

// Null unless it is a regular file. `files` are sorted by path.
EntryRef saved_file(const std::vector<AsideEntry>& files, const std::string& path) {
    const auto found = std::ranges::lower_bound(files, path, {}, &AsideEntry::path);
    const bool regular = found != files.end() && found->path == path && found->entry &&
                         !found->entry->is_directory();
    return regular ? found->entry : nullptr;
}

// Replacing a status file also changes its directory.
bool only_ha_status(const std::vector<AsideEntry>& files) {
    std::set<std::string> status;
    for (const AsideEntry& each : files) {
        if (is_ha_status(each.path)) {
            status.insert(each.path);
            status.insert(each.path.substr(0, each.path.rfind('/')));
        }
    }
    return !files.empty() && std::ranges::all_of(files, [&](const AsideEntry& each) {
        return status.contains(each.path);
    });
}

std::string no_such_set(const std::string& id) { return "there are no saved changes " + id; }

}  // namespace

std::vector<std::string> SavedChanges::refresh() {
    const auto heads = store_.asides();
    if (!heads) {
        return {heads.error().text};
    }
    std::vector<std::string> problems;
    for (const AsideHead& head : *heads) {
        if (known_.contains(head.id)) {
            continue;
        }
        Known& known = known_[head.id];
        const auto aside = store_.read_aside(head.id);
        if (!aside) {
            // It stays listed, so that it can be dismissed.
            known.set = {"damaged-" + std::to_string(head.id), head.time, head.entries};
            problems.push_back(aside.error().text);
            continue;
        }
        const std::vector<AsideEntry> files = restorable(aside->entries);
        known.set = {saved_set_id(files), head.time, files.size()};
        known.set.foreign = head.reason.ends_with(kReasonForeign);
        known.set.outdated = head.reason.ends_with(kReasonOutdated) || only_ha_status(files);
        if (const EntryRef config = saved_file(files, "/corosync.conf")) {
            known.config = {config_version_of(text_of(*config)).value_or(0),
                            config->content.digest()};
        }
    }
    return problems;
}

std::vector<control::SavedSet> SavedChanges::sets() const {
    std::vector<control::SavedSet> sets;
    sets.reserve(known_.size());
    for (const auto& [number, known] : known_) {
        sets.push_back(known.set);
    }
    return sets;
}

SavedConfig SavedChanges::config() const {
    SavedConfig highest;
    for (const auto& [number, known] : known_) {
        highest = known.config.version >= highest.version ? known.config : highest;
    }
    return highest;
}

std::string SavedChanges::open(const std::string& id) {
    const auto found =
        std::ranges::find_if(known_, [&](const auto& each) { return each.second.set.id == id; });
    if (found == known_.end()) {
        return no_such_set(id);
    }
    if (id != open_id_) {
        const auto aside = store_.read_aside(found->first);
        if (!aside) {
            return aside.error().text;
        }
        open_id_ = id;
        open_files_ = restorable(aside->entries);
    }
    return {};
}

control::Reply SavedChanges::list(const control::Request& request) {
    const std::string error = open(request.set);
    return error.empty() ? list_page(open_files_, request.offset) : control::Reply{error};
}

control::Reply SavedChanges::read(const control::Request& request) {
    if (const std::string error = open(request.set); !error.empty()) {
        return {error};
    }
    const EntryRef file = saved_file(open_files_, request.path);
    return file ? content_page(file->content, request.offset)
                : control::Reply{request.path + " is not a saved file of " + request.set};
}

control::Reply SavedChanges::dismiss(const control::Request& request) {
    control::Reply reply{no_such_set(request.set)};
    for (auto each = known_.begin(); each != known_.end();) {
        if (each->second.set.id != request.set) {
            ++each;
            continue;
        }
        if (const auto dropped = store_.drop_aside(each->first); !dropped) {
            return {dropped.error().text};
        }
        each = known_.erase(each);
        reply = {};
    }
    open_id_.clear();
    open_files_ = {};
    return reply;
}

}  // namespace cfs
