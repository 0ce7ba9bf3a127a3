// What the kernel's cache of a mount keeps after it has been told of changes.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "cfs/core/replica/replica_changes.h"

namespace sim {

// Whether a kernel that was told of `told` has forgotten what it had of `change`. Where a name came
// or went it forgets the directory's attributes too.
[[nodiscard]] inline bool forgotten(const cfs::Changed& change,
                                    const std::vector<cfs::Changed>& told) {
    using Name = std::pair<cfs::Inode, std::string_view>;
    const auto names = [](const cfs::Changed& each) {
        return std::array<Name, 2>{Name{each.parent_before, each.name_before},
                                   Name{each.parent_after, each.name_after}};
    };
    const auto names_inode = [&](const cfs::Changed& each) {
        const auto [before, after] = names(each);
        const bool in_it = before.first == change.inode || after.first == change.inode;
        return each.inode == change.inode || (in_it && before != after);
    };
    const auto name_told = [&](const Name& name) {
        return name.second.empty() || std::ranges::any_of(told, [&](const cfs::Changed& each) {
                   return std::ranges::count(names(each), name) != 0;
               });
    };
    const auto [before, after] = names(change);
    return std::ranges::any_of(told, names_inode) &&
           (before == after || (name_told(before) && name_told(after)));
}

}  // namespace sim
