#include "cfs/daemon/alerts/node_directories.h"

#include <algorithm>
#include <string>
#include <vector>

#include "cfs/core/tree/name.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

std::vector<std::string> listed_hosts(const Published& files, const TreeView& tree) {
    if (!tree.child(kRootInode, "corosync.conf") && files.status().local) {
        return {files.node_name()};
    }
    std::vector<std::string> hosts;
    for (const ClusterNode& node : files.cluster().nodes) {
        hosts.push_back(node.name.substr(0, node.name.find('.')));
    }
    return hosts;
}

void add_guests_of(const TreeView& tree, Inode node, std::vector<Inode>& guests) {
    tree.visit_below(node, [&](const EntryRef& entry) {
        const EntryRef directory = tree.find(entry->parent);
        if (directory->parent == node && guest_type(directory->name) && guest_id(entry->name)) {
            guests.push_back(entry->inode);
        }
    });
}

// None unless each listed node has a directory: the list may have other names than the hosts.
std::vector<Inode> orphaned_guests(const TreeView& tree, Inode nodes,
                                   const std::vector<std::string>& hosts) {
    const auto lacks_directory = [&](const std::string& host) { return !tree.child(nodes, host); };
    std::vector<Inode> guests;
    if (hosts.empty() || std::ranges::any_of(hosts, lacks_directory)) {
        return guests;
    }
    tree.visit_children(nodes, {}, [&](const EntryRef& node) {
        if (!std::ranges::contains(hosts, node->name)) {
            add_guests_of(tree, node->inode, guests);
        }
        return true;
    });
    return guests;
}

}  // namespace

void NodeDirectories::check(Published& files) {
    // The files of a read-only replica may be out of date.
    const bool current = files.status().obstacle == Obstacle::kNone;
    const auto tree = files.snapshot();
    const EntryRef nodes = tree->child(kRootInode, "nodes");
    existed_ = existed_ || nodes;
    if (current && existed_ && !nodes) {
        files.alerts().raise({Alerts::Cause::kFileMissing, "nodes"});
    } else {
        files.alerts().clear(Alerts::Cause::kFileMissing);
    }
    const auto guests = current && nodes
                            ? orphaned_guests(*tree, nodes->inode, listed_hosts(files, *tree))
                            : std::vector<Inode>{};
    if (guests.empty()) {
        files.alerts().clear(Alerts::Cause::kOrphanedGuests);
        return;
    }
    const std::string more =
        guests.size() == 1 ? "" : totem::text(" and {} more", guests.size() - 1);
    files.alerts().raise({.cause = Alerts::Cause::kOrphanedGuests,
                          .detail = "/etc/pve" + tree->path_of(guests.front()) + more});
}

}  // namespace cfs
