#include "pvecm/help_index.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <string>

namespace pvecm {

namespace {

// Swapping two neighbours counts as one edit.
std::size_t edit_distance(std::string_view a, std::string_view b) {
    std::vector cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
    std::iota(cost[0].begin(), cost[0].end(), 0U);
    for (std::size_t i = 1; i <= a.size(); ++i) {
        cost[i][0] = i;
        for (std::size_t j = 1; j <= b.size(); ++j) {
            const std::size_t replace = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
            const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            cost[i][j] = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1, replace,
                                   swapped ? cost[i - 2][j - 2] + 1 : replace});
        }
    }
    return cost.back().back();
}

// Lower is nearer: twice the edits to the name or to one of its words. A word of the summary counts
// as between one edit and two.
std::size_t distance_to(const HelpEntry& entry, std::string_view word) {
    const std::string_view name = entry.name;
    const std::size_t space = name.find(' ');
    const std::size_t spelling =
        2 * std::min({edit_distance(word, name), edit_distance(word, name.substr(0, space)),
                      edit_distance(word, name.substr(space + 1))});
    const bool mentioned =
        word.size() > 3 && (' ' + std::string(entry.summary)).contains(' ' + std::string(word));
    return mentioned ? std::min<std::size_t>(spelling, 3) : spelling;
}

}  // namespace

std::span<const HelpGroup> help_groups() {
    static const std::vector<HelpGroup> groups{
        {"See what is going on",
         {{"status", "show quorum, members and problems; -watch for a live view", "-watch"},
          {"nodes", "list the members"},
          {"explain", "say what is wrong and what to do, or if a node can reboot", "-without pve2"},
          {"link status", "show each link to each node, to find a bad one"},
          {"qdevice status", "show whether the quorum device votes"},
          {"report", "write an archive for a support request", "/root/report.tar.gz"}}},
        {"Be told of problems",
         {{"notify on", "send mail and run hooks when a problem begins or ends"},
          {"notify off", "stop this node's notifications"},
          {"notify status", "show whether notifications are on, and where they go"},
          {"notify test", "send a test message"},
          {"health", "print one line for a monitoring system"},
          {"metrics", "print metrics for Prometheus", "-output /var/lib/prometheus/quorate.prom"}}},
        {"Change nodes and votes",
         {{"preflight", "test the networks between machines", "pve2 pve3"},
          {"create", "make a new cluster with this node in it", "lab -link0 192.0.2.1"},
          {"add", "join this node to a cluster", "pve1 -link0 192.0.2.2"},
          {"delnode", "remove another node for good", "pve3"},
          {"leave", "separate this node from its cluster"},
          {"rename", "give this node a new name", "pve4"},
          {"sleep", "let a node be switched off while the others keep quorum", "pve3"},
          {"wake", "end a node's sleep without a reboot", "pve3"},
          {"expected", "set the expected votes, for quorum after nodes have failed", "1"},
          {"qdevice setup", "add a quorum device", "192.0.2.9"},
          {"qdevice repair", "fit the quorum device to the node list"},
          {"qdevice remove", "remove the quorum device"}}},
        {"Change the configuration",
         {{"config check", "check a corosync.conf, and show what it changes", "/root/new.conf"},
          {"config apply", "make a corosync.conf the cluster's", "/root/new.conf"},
          {"link add", "add a network", "1 pve1=198.51.100.1 pve2=198.51.100.2"},
          {"link move", "change addresses on a network", "1 pve2=198.51.100.12"},
          {"link priority", "prefer a network, or make it a backup", "1 20"},
          {"link remove", "remove a network", "1"},
          {"rotate-key", "change the key on all nodes"}}},
        {"Get files in /etc/pve back",
         {{"log", "list who changed which files, and when", "-guest 100 -since yesterday"},
          {"diff", "show a file's last change, or all since a time", "storage.cfg"},
          {"show", "print an old version of a file", "storage.cfg@212"},
          {"revert", "undo an edit, a removal or an rm -r", "storage.cfg"},
          {"backup", "save all files", "/root/pve.db"},
          {"restore", "bring files back from a backup", "/root/pve.db storage.cfg"},
          {"conflict show", "list what differs after two sides of a split have written"},
          {"conflict keep", "choose the side whose files stay", "pve1"},
          {"conflict restore", "bring back the other side's saved changes", "storage.cfg"},
          {"conflict dismiss", "delete saved changes"}}},
        {"For scripts and Proxmox VE",
         {{"wait-quorum", "wait until this node has quorum and can write", "-timeout 60"},
          {"addnode", "only enter a node in the node list", "pve3 -link0 192.0.2.3"},
          {"keygen", "write a new key to a file", "/root/authkey"},
          {"updatecerts", "make this node's directories and certificates"},
          {"mtunnel", "receive a guest's migration"},
          {"apiver", "print the version of the join interface"}}},
        {"Learn more", {{"help", "show a command's options and an example", "link add"}}}};
    return groups;
}

const HelpEntry* help_entry(std::string_view name) {
    for (const HelpGroup& group : help_groups()) {
        const auto found = std::ranges::find(group.entries, name, &HelpEntry::name);
        if (found != group.entries.end()) {
            return &*found;
        }
    }
    return nullptr;
}

std::vector<std::string_view> nearest_commands(std::string_view word) {
    constexpr std::size_t kWordMax = 32;  // far longer than any command
    constexpr std::size_t kShownMax = 5;
    std::map<std::size_t, std::vector<std::string_view>> by_distance;
    for (const HelpGroup& group : help_groups()) {
        for (const HelpEntry& entry : group.entries) {
            by_distance[distance_to(entry, word.substr(0, kWordMax))].push_back(entry.name);
        }
    }
    auto [distance, names] = *by_distance.begin();
    const bool near = distance <= 4 && distance < word.size();
    names.resize(near ? std::min(names.size(), kShownMax) : 0);
    return names;
}

}  // namespace pvecm
