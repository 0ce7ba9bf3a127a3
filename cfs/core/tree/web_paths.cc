#include "cfs/core/tree/web_paths.h"

#include <algorithm>
#include <array>

#include "cfs/core/tree/access.h"
#include "cfs/core/tree/name.h"
#include "cfs/core/tree/watched_paths.h"

namespace cfs {

namespace {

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

}  // namespace

bool is_web_path(std::string_view path, bool directory) {
    const auto matches = [&](std::string_view pattern) {
        return path_matches(pattern, path, directory);
    };
    return !is_private(path) &&
           (std::ranges::any_of(kWebPaths, matches) || std::ranges::any_of(kWatchedPaths, matches));
}

bool is_web_certificate_path(std::string_view path) {
    return path_matches("nodes/*/pve-ssl.*", path, false) ||
           path_matches("nodes/*/pveproxy-ssl.*", path, false);
}

}  // namespace cfs
