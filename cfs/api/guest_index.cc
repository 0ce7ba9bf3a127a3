#include "cfs/api/guest_index.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "cfs/core/tree/access.h"
#include "totem/core/text.h"

namespace cfs::api {

namespace {

void add_guest_directories(const TreeView& view, const Entry& node, std::map<Inode, bool>& found) {
    for (const char* type : {"qemu-server", "lxc", "openvz"}) {
        const EntryRef directory = view.child(node.inode, type);
        if (directory && is_node_name(node.name)) {
            found[directory->inode] = readable_by_group(view, *directory);
        }
    }
}

// nodes/NAME/TYPE
std::map<Inode, bool> guest_directories(const TreeView& view) {
    std::map<Inode, bool> found;
    const auto add_types = [&](const EntryRef& node) {
        add_guest_directories(view, *node, found);
        return true;
    };
    if (const EntryRef nodes = view.child(kRootInode, "nodes")) {
        view.visit_children(nodes->inode, {}, add_types);
    }
    return found;
}

// Found by halving the ranges whose digests differ. Absent: there are so many that listing the
// guests anew is quicker.
std::optional<std::vector<Inode>> changed_inodes(const TreeView& before, const TreeView& after) {
    constexpr std::size_t kComparisonsMax = 2000;
    std::vector<Inode> changed;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> ranges{
        {0, std::numeric_limits<std::uint64_t>::max()}};
    for (std::size_t i = 0; i < kComparisonsMax && !ranges.empty(); ++i) {
        const auto [from, to] = ranges.back();
        ranges.pop_back();
        if (before.summary(Inode{from}, Inode{to}) == after.summary(Inode{from}, Inode{to})) {
            continue;
        }
        if (to - from == 1) {
            changed.push_back(Inode{from});
        } else {
            const std::uint64_t middle = from + (to - from) / 2;
            ranges.insert(ranges.end(), {{middle, to}, {from, middle}});
        }
    }
    return ranges.empty() ? std::optional(changed) : std::nullopt;
}

bool has_lower_id(const GuestIndex::Guest& a, const GuestIndex::Guest& b) { return a.id < b.id; }

}  // namespace

EntryRef find_guest(const TreeView& view, std::uint32_t id) {
    const std::string name = totem::text("{}.conf", id);
    for (const auto& [directory, readable] : guest_directories(view)) {
        EntryRef file = view.child(directory, name);
        if (file && !file->is_directory()) {
            return file;
        }
    }
    return nullptr;
}

const std::vector<GuestIndex::Guest>& GuestIndex::guests(std::shared_ptr<const TreeView> view) {
    const auto directories_before = std::exchange(directories_, guest_directories(*view));
    const auto changed =
        view_ && directories_ == directories_before ? changed_inodes(*view_, *view) : std::nullopt;
    if (changed) {
        patch(*view, *changed);
    } else {
        rebuild(*view);
    }
    view_ = std::move(view);
    return guests_;
}

void GuestIndex::rebuild(const TreeView& view) {
    guests_.clear();
    const auto add = [this](const EntryRef& entry) {
        if (Guest guest = as_guest(entry); guest.id != 0) {
            guests_.push_back(std::move(guest));
        }
        return true;
    };
    for (const auto& [directory, readable] : directories_) {
        view.visit_children(directory, {}, add);
    }
    std::ranges::sort(guests_, has_lower_id);
}

// Removals first: a guest's new file may have a lower inode than its old one.
void GuestIndex::patch(const TreeView& view, const std::vector<Inode>& changed) {
    const auto place_of = [this](const Guest& guest) {
        return std::ranges::lower_bound(guests_, guest, has_lower_id);
    };
    for (const Inode inode : changed) {
        if (const Guest old = as_guest(view_->find(inode)); old.id != 0) {
            guests_.erase(place_of(old));
        }
    }
    for (const Inode inode : changed) {
        if (const Guest guest = as_guest(view.find(inode)); guest.id != 0) {
            guests_.insert(place_of(guest), guest);
        }
    }
}

GuestIndex::Guest GuestIndex::as_guest(const EntryRef& entry) const {
    const auto directory = entry ? directories_.find(entry->parent) : directories_.end();
    if (directory == directories_.end() || entry->is_directory()) {
        return {};
    }
    return {guest_id(entry->name).value_or(0), directory->second && !entry->owner_only,
            entry->digest, entry};
}

}  // namespace cfs::api
