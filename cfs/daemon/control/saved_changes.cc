#include "cfs/daemon/control/saved_changes.h"

#include <algorithm>
#include <set>

#include "cfs/core/replica/saved_reason.h"
#include "cfs/core/tree/ha_status.h"
#include "cfs/daemon/config_copy.h"
#include "cfs/daemon/control/file_pages.h"
#include "totem/core/text.h"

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

}  // namespace

SavedChanges::Known SavedChanges::known_of(const Aside& aside) {
    Known known;
    known.files = restorable(aside.entries);
    known.set = {saved_set_id(known.files), aside.time, known.files.size()};
    known.set.foreign = aside.reason.ends_with(kReasonForeign);
    known.set.outdated = aside.reason.ends_with(kReasonOutdated) || only_ha_status(known.files);
    if (const EntryRef config = saved_file(known.files, "/corosync.conf")) {
        known.config = {config_version_of(text_of(*config)).value_or(0), config->content.digest()};
    }
    return known;
}

// A damaged set stays listed, so that it can be dismissed.
SavedChanges::Known SavedChanges::read_from(Store& store, const AsideHead& head) {
    const auto aside = store.read_aside(head.id);
    return aside ? known_of(*aside)
                 : Known{.set = {totem::text("damaged-{}", head.id), head.time, head.entries},
                         .problem = aside.error().text};
}

std::vector<std::string> SavedChanges::load(Store& store, const std::vector<Batch>& backlog) {
    const auto heads = store.asides();
    if (!heads) {
        return {heads.error().text};
    }
    std::vector<std::string> problems;
    for (const AsideHead& head : *heads) {
        known_.push_back(read_from(store, head));
        if (!known_.back().problem.empty()) {
            problems.push_back(known_.back().problem);
        }
    }
    for (const Batch& batch : backlog) {
        if (batch.aside) {
            add(*batch.aside);
        }
    }
    return problems;
}

void SavedChanges::add(const Aside& aside) { known_.push_back(known_of(aside)); }

std::vector<control::SavedSet> SavedChanges::sets() const {
    std::vector<control::SavedSet> sets;
    sets.reserve(known_.size());
    for (const Known& known : known_) {
        sets.push_back(known.set);
    }
    return sets;
}

SavedConfig SavedChanges::config() const {
    SavedConfig highest;
    for (const Known& known : known_) {
        highest = known.config.version >= highest.version ? known.config : highest;
    }
    return highest;
}

const SavedChanges::Known* SavedChanges::find(const std::string& id) const {
    const auto found =
        std::ranges::find_if(known_, [&](const Known& each) { return each.set.id == id; });
    return found == known_.end() ? nullptr : &*found;
}

std::string SavedChanges::missing(const std::string& id) const {
    return find(id) == nullptr ? "there are no saved changes " + id : "";
}

control::Reply SavedChanges::list(const control::Request& request) const {
    const Known* const known = find(request.set);
    if (known == nullptr || !known->problem.empty()) {
        return {known == nullptr ? missing(request.set) : known->problem};
    }
    return list_page(known->files, request.offset);
}

control::Reply SavedChanges::read(const control::Request& request) const {
    const Known* const known = find(request.set);
    if (known == nullptr || !known->problem.empty()) {
        return list(request);
    }
    const EntryRef file = saved_file(known->files, request.path);
    return file ? content_page(file->content, request.offset)
                : control::Reply{request.path + " is not a saved file of " + request.set};
}

std::string SavedChanges::delete_from(Store& store, const std::string& id) {
    const auto heads = store.asides();
    if (!heads) {
        return heads.error().text;
    }
    for (const AsideHead& head : *heads) {
        if (read_from(store, head).set.id != id) {
            continue;
        }
        if (const auto dropped = store.drop_aside(head.id); !dropped) {
            return dropped.error().text;
        }
    }
    return {};
}

void SavedChanges::forget(const std::string& id) {
    std::erase_if(known_, [&](const Known& each) { return each.set.id == id; });
}

}  // namespace cfs
