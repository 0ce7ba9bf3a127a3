#include "cfs/core/tree/access.h"

#include <algorithm>
#include <array>
#include <string>

#include "cfs/core/tree/watched_paths.h"

namespace cfs {

namespace {

// The first three components of a path; the rest does not count.
using TopNames = std::array<std::string_view, 3>;

bool is_private_place(const TopNames& names) noexcept {
    return names[0] == "priv" || (names[0] == "nodes" && names[2] == "priv");
}

// What the web interface reads besides kWatchedPaths. NODE is a node's name, TYPE a type of
// guests, and GUEST a guest's configuration. A star stands for the start or the end of a name.
constexpr std::array<std::string_view, 14> kWebPaths{
    "authkey.pub",
    "authkey.pub.old",
    "pve-root-ca.pem",
    "pve-www.key",
    "firewall/*.fw",
    "sdn/*.cfg",
    "sdn/firewall/*.fw",
    "nodes/NODE/TYPE/GUEST",
    "nodes/NODE/config",
    "nodes/NODE/host.fw",
    "nodes/NODE/lrm_status",
    "nodes/NODE/pve-ssl.*",
    "nodes/NODE/pveproxy-ssl.*",
    "nodes/NODE/ssh_known_hosts",
};

bool name_matches(std::string_view pattern, std::string_view name) {
    if (pattern == "NODE") {
        return is_node_name(name);
    }
    if (pattern == "TYPE") {
        return guest_type(name).has_value();
    }
    if (pattern == "GUEST") {
        return guest_id(name).has_value();
    }
    if (pattern.starts_with('*')) {
        return name.ends_with(pattern.substr(1));
    }
    return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1))
                                  : name == pattern;
}

// A file must match all of the pattern, and a directory must lead to such a file.
bool path_matches(std::string_view pattern, std::string_view path, bool directory) {
    while (!path.empty()) {
        const auto wanted = split_first(pattern);
        const auto given = split_first(path);
        if (!name_matches(wanted.first, given.first)) {
            return false;
        }
        pattern = wanted.second;
        path = given.second;
    }
    return pattern.empty() != directory;
}

bool needed_by_web_interface(const TreeView& view, const Entry& entry) {
    const std::string path = view.path_of(entry.parent) + '/' + entry.name;
    const auto matches = [&](std::string_view pattern) {
        return path_matches(pattern, path, entry.is_directory());
    };
    return !is_private(path) &&
           (std::ranges::any_of(kWebPaths, matches) || std::ranges::any_of(kWatchedPaths, matches));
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
