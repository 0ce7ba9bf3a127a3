#include "cfs/fuse/closed_names.h"

#include <algorithm>

#include "cfs/fuse/temporary_name.h"

namespace cfs {

// A flag without effect is not passed on. HA's status files can have one, and each of their
// replacements must stay a single operation. A directory's flag always closes something below it.
bool ClosedNames::is_closed(const TreeView& view, const Entry& entry) const {
    return entry.owner_only &&
           (entry.is_directory() || is_closed_by_chmod(view, entry, files_->access_rules()));
}

void ClosedNames::on_opened(const TreeView& view, Inode inode) {
    opened_.push_back({inode, view.version()});
    if (opened_.size() > kRecordsMax) {
        opened_.pop_front();
    }
}

bool ClosedNames::opened_since(Inode inode, std::uint64_t version) const {
    return std::ranges::any_of(opened_, [&](const Opened& each) {
        return each.inode == inode && each.version >= version;
    });
}

void ClosedNames::on_vacated(pid_t thread, const TreeView& view, const Entry& entry,
                             std::string_view new_name) {
    std::erase_if(vacated_, [&](const Vacated& each) {
        return each.parent == entry.parent && each.name == entry.name;
    });
    // The name of a temporary file may be used again for any other content.
    const bool makes_way = new_name.empty() || new_name.starts_with(entry.name);
    if (!entry.is_directory() && is_closed(view, entry) && makes_way &&
        !target_of_temporary(entry.name)) {
        vacated_.push_back({thread, entry.parent, entry.name, entry.version});
    }
    if (vacated_.size() > kRecordsMax) {
        vacated_.pop_front();
    }
}

const ClosedNames::Vacated* ClosedNames::vacated(pid_t thread, Inode parent,
                                                 std::string_view name) const {
    const auto found = std::ranges::find_if(vacated_, [&](const Vacated& each) {
        return each.thread == thread && each.parent == parent && each.name == name;
    });
    return found == vacated_.end() ? nullptr : &*found;
}

bool ClosedNames::closes_new(pid_t thread, const TreeView& view, Inode parent,
                             std::string_view name) const {
    const auto target_name = target_of_temporary(name);
    const EntryRef target = target_name ? view.child(parent, *target_name) : nullptr;
    return (target && !target->is_directory() && is_closed(view, *target)) ||
           vacated(thread, parent, name) != nullptr;
}

bool ClosedNames::closes_source(pid_t thread, const TreeView& view, const Entry& source,
                                const Move& move) const {
    if (source.owner_only) {
        return false;
    }
    const EntryRef target = view.child(move.new_parent, move.new_name);
    if (!target) {
        const Vacated* former = vacated(thread, move.new_parent, move.new_name);
        return former != nullptr && !source.is_directory() &&
               !opened_since(source.inode, former->version);
    }
    // A move that is going to fail leaves its source as it is.
    return is_closed(view, *target) && !move.exclusive && !view.has_children(target->inode) &&
           !opened_since(source.inode, target->version);
}

}  // namespace cfs
