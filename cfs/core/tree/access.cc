#include "cfs/core/tree/access.h"

#include <array>
#include <string>

#include "cfs/core/tree/web_paths.h"

namespace cfs {

namespace {

// The first three components of a path; the rest does not count.
using TopNames = std::array<std::string_view, 3>;

bool is_private_place(const TopNames& names) noexcept {
    return names[0] == "priv" || (names[0] == "nodes" && names[2] == "priv");
}

bool needed_by_web_interface(const TreeView& view, const Entry& entry) {
    return is_web_path(view.path_of(entry.parent) + '/' + entry.name, entry.is_directory());
}

// A directory above it has a flag that AccessRules::kProxmox ignores.
bool inherits_flag(const TreeView& view, const Entry& entry) {
    for (EntryRef at = view.find(entry.parent); at && at->inode != kRootInode;
         at = view.find(at->parent)) {
        if (at->owner_only && needed_by_web_interface(view, *at)) {
            return true;
        }
    }
    return false;
}

}  // namespace

bool is_private(std::string_view path) noexcept {
    TopNames names{};
    for (std::string_view& name : names) {
        const auto split = split_first(path);
        name = split.first;
        path = split.second;
    }
    return is_private_place(names);
}

bool is_private(const TreeView& view, const Entry& entry) {
    TopNames names{};
    // The view keeps every entry alive.
    for (const Entry* at = &entry; at != nullptr && at->inode != kRootInode;) {
        names = {at->name, names[0], names[1]};
        at = at->parent == kRootInode ? nullptr : view.find(at->parent).get();
    }
    return is_private_place(names);
}

bool is_web_certificate(const TreeView& view, const Entry& entry) {
    if (entry.is_directory() ||
        !(entry.name.starts_with("pve-ssl.") || entry.name.starts_with("pveproxy-ssl."))) {
        return false;
    }
    const EntryRef node = view.find(entry.parent);
    const EntryRef nodes = view.child(kRootInode, "nodes");
    return node && nodes && node->inode != kRootInode && node->parent == nodes->inode;
}

bool is_closed_by_chmod(const TreeView& view, const Entry& entry, AccessRules rules) {
    if (rules == AccessRules::kProxmox) {
        return (entry.owner_only || inherits_flag(view, entry)) &&
               !needed_by_web_interface(view, entry) && !is_web_certificate(view, entry);
    }
    return entry.owner_only && !is_web_certificate(view, entry);
}

bool readable_by_group(const TreeView& view, const Entry& entry, AccessRules rules) {
    TopNames names{};
    for (const Entry* at = &entry; at != nullptr && at->inode != kRootInode;) {
        if (is_closed_by_chmod(view, *at)) {
            return rules == AccessRules::kProxmox && needed_by_web_interface(view, entry);
        }
        names = {at->name, names[0], names[1]};
        at = at->parent == kRootInode ? nullptr : view.find(at->parent).get();
    }
    return !is_private_place(names);
}

}  // namespace cfs
