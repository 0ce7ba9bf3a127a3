#include "cfs/core/replica/replica_changes.h"

#include <algorithm>
#include <type_traits>
#include <variant>

namespace cfs {

ChangeWatch::ChangeWatch(const TreeView& before, const Operation& operation)
    : cause_{operation.id.node, static_cast<std::uint8_t>(operation.change.index()),
             operation.time} {
    if (const auto* write = std::get_if<Write>(&operation.change)) {
        cause_.begin = write->ranges.front().offset;
        cause_.end = write->ranges.back().offset + write->ranges.back().data.size();
    }
    if (const auto* put = std::get_if<Put>(&operation.change); put != nullptr && !put->replaces) {
        cause_.kind = static_cast<std::uint8_t>(Change{Create{}}.index());
    }
    const auto watch = [&](const EntryRef& entry) {
        if (entry) {
            before_.push_back(entry);
        }
    };
    std::visit(
        [&](const auto& change) {
            if constexpr (requires { change.inode; }) {
                watch(before.find(change.inode));
            }
            if constexpr (requires { change.parent; }) {
                watch(before.child(change.parent, change.name));
            }
            if constexpr (requires { change.new_parent; }) {
                watch(before.child(change.new_parent, change.new_name));
            }
        },
        operation.change);
}

void ChangeWatch::finish(const TreeView& after, Inode made, std::vector<Changed>& out) {
    cause_.version = after.version();
    bool known = made == kRootInode;
    for (const EntryRef& entry : before_) {
        known = known || entry->inode == made;
        const EntryRef now = after.find(entry->inode);
        if (now != entry) {
            out.emplace_back(changed(entry, now)).cause = cause_;
        }
    }
    const EntryRef fresh = known ? nullptr : after.find(made);
    if (fresh) {
        out.emplace_back(changed(nullptr, fresh)).cause = cause_;
    }
}

Changed changed(const EntryRef& before, const EntryRef& after) {
    Changed change;
    change.before = before;
    change.after = after;
    if (before) {
        change.inode = before->inode;
        change.parent_before = before->parent;
        change.name_before = before->name;
    }
    if (after) {
        change.inode = after->inode;
        change.parent_after = after->parent;
        change.name_after = after->name;
    }
    return change;
}

bool is_renamed(const Changed& change) {
    if (change.name_before.empty()) {
        return change.cause.kind == Change{Put{}}.index();
    }
    return !change.name_after.empty() &&
           (change.parent_before != change.parent_after || change.name_before != change.name_after);
}

void add_carried(const TreeView& after, std::vector<Changed>& changed) {
    std::vector<Inode> renamed;
    for (const Changed& change : changed) {
        if (is_renamed(change)) {
            renamed.push_back(change.inode);
        }
    }
    for (const Inode inode : renamed) {
        after.visit_below(inode, [&changed](const EntryRef& entry) {
            changed.push_back(cfs::changed(entry, entry));
            changed.back().carried = true;
        });
    }
}

void compare_trees(const TreeView& before, const TreeView& after, std::vector<Changed>& out) {
    std::vector<EntryRef> old;
    before.visit_entries(kRootInode, [&](const EntryRef& entry) {
        old.push_back(entry);
        return true;
    });
    auto next = old.begin();
    after.visit_entries(kRootInode, [&](const EntryRef& entry) {
        for (; next != old.end() && (*next)->inode < entry->inode; ++next) {
            out.push_back(changed(*next, nullptr));
        }
        const bool both = next != old.end() && (*next)->inode == entry->inode;
        const EntryRef was = both ? *next : nullptr;
        if (!was || was->digest != entry->digest) {
            out.push_back(changed(was, entry));
        }
        next += both ? 1 : 0;
        return true;
    });
    for (; next != old.end(); ++next) {
        out.push_back(changed(*next, nullptr));
    }
}

}  // namespace cfs
