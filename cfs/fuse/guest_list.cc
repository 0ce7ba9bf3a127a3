#include "cfs/fuse/guest_list.h"

#include <algorithm>

#include "cfs/core/tree/name.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

const char* name_of(GuestType type) {
    switch (type) {
        case GuestType::kQemu:
            return "qemu";
        case GuestType::kLxc:
            return "lxc";
        case GuestType::kOpenvz:
            break;
    }
    return "openvz";
}

// `entry` is of another tree. It may be a guest's file, and `view` has no file in its place.
bool lacks_guest(const TreeView& view, const EntryRef& entry) {
    if (!entry || entry->is_directory() || !guest_id(entry->name)) {
        return false;
    }
    const EntryRef found = view.child(entry->parent, entry->name);
    return !found || found->is_directory();
}

}  // namespace

GuestLines guest_lines(const TreeView& view) {
    GuestLines lines;
    for (const Guest& guest : view.guests()) {
        // A node's name has only letters, digits and hyphens, so nothing needs escaping.
        lines.push_back(
            {guest.id, totem::text(R"("{}": {{ "node": "{}", "type": "{}", "version": )", guest.id,
                                   guest.node, name_of(guest.type))});
    }
    return lines;
}

// While no directory moves, a parent and a name mean the same path in both trees.
bool keeps_guest_lines(const TreeView& before, const TreeView& after,
                       const std::vector<Changed>& changed) {
    return std::ranges::none_of(changed, [&](const Changed& change) {
        const EntryRef was = before.find(change.inode);
        const EntryRef is = after.find(change.inode);
        const bool moves_directory =
            was && is && is->is_directory() && (was->parent != is->parent || was->name != is->name);
        return moves_directory || lacks_guest(after, was) || lacks_guest(before, is);
    });
}

std::string guests_text(const GuestLines& lines, const PathVersions& versions) {
    std::string text = totem::text("{{\n\"version\": {}", versions.guests());
    if (lines.empty()) {
        return text + "\n}\n";
    }
    constexpr std::size_t kLineEndBytes = 16;  // enough for most versions
    text.reserve(text.size() + lines.size() * (lines.back().text.size() + kLineEndBytes));
    const char* between = ",\n\"ids\": {\n";
    for (const GuestLine& line : lines) {
        text.append(between).append(line.text).append(std::to_string(versions.guest(line.id)));
        text.append(" }");
        between = ",\n";
    }
    text += "}\n\n}\n";
    return text;
}

}  // namespace cfs
