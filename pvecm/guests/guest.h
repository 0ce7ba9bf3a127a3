// A guest of the joining node, and what its configuration refers to.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "pvecm/guests/text.h"

namespace pvecm::guests {

// The files of the joining node, and those of the cluster.
struct Sides {
    const Files& own;
    const Files& cluster;
    std::string node;
    // The addresses of a host name, as the joining node sees them.
    std::function<Lines(const std::string&)> resolve = [](const std::string&) { return Lines{}; };
    Lines addresses = {};  // of the joining node

    [[nodiscard]] std::string directory() const { return "nodes/" + node + '/'; }
};

struct Guest {
    std::string id;
    std::string node;
    std::string path;
    Lines files = {};  // in a plan: the further files that it needs, and that the cluster lacks

    // None unless `path` is a guest's configuration.
    [[nodiscard]] static std::optional<Guest> at(const std::string& path);
    [[nodiscard]] std::string firewall_path() const { return "firewall/" + id + ".fw"; }
};

// In the order of their ids. With a `node`, only those of that node.
[[nodiscard]] std::vector<Guest> guests_in(const Files& files, const std::string& node = {});

// Each storage and content type in which the guest has a volume, such as "local" and "vm-vol".
// Like the next functions, it includes snapshots and pending changes.
[[nodiscard]] std::set<std::pair<std::string, std::string>> volumes_of(const Guest& guest,
                                                                       const Files& files);

[[nodiscard]] std::set<std::string> bridges_of(const Guest& guest, const Files& files);
// The lines of its configuration, without comments.
[[nodiscard]] Lines settings_of(const Guest& guest, const Files& files);

// The `uid` in its line `meta`, or empty. That of a snapshot or a pending change does not count.
[[nodiscard]] std::string uid_of(const Guest& guest, const Files& files);

// The mappings and CPU models that the guest would lose. Each line continues "guest 100 ".
[[nodiscard]] Lines resource_problems(const Guest& guest, const Sides& sides);

}  // namespace pvecm::guests
