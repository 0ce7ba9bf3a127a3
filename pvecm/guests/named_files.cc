#include "pvecm/guests/named_files.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fnmatch.h>
#include <utility>

namespace pvecm::guests {

namespace {

constexpr std::string_view kMountPrefix = "/etc/pve/";

constexpr std::string_view kGenerated =
    "priv/lock/* nodes/*/lrm_status* ha/manager_status* corosync.conf authkey.pub* "
    "priv/authkey.key pve-www.key pve-root-ca.pem priv/pve-root-ca.* nodes/*/pve-ssl.* "
    "nodes/*/ssh_known_hosts priv/known_hosts cluster-id";

constexpr std::array<std::pair<std::string_view, std::string_view>, 10> kPurposes{
    {{"users, pools and permissions",
      "user.cfg domains.cfg priv/shadow.cfg priv/tfa.cfg priv/token.cfg"},
     {"backup and replication jobs", "jobs.cfg vzdump.* replication.cfg"},
     {"HA", "ha/*"},
     {"firewall of the datacenter", "firewall/cluster.fw"},
     {"mappings", "mapping/*"},
     {"SDN", "sdn/*"},
     {"notifications", "notifications.cfg priv/notifications.cfg"},
     {"settings",
      "datacenter.cfg status.cfg storage.cfg ceph.conf multipath.cfg "
      "multipath-overrides.conf virtual-guest/*"},
     {"keys and certificates", "priv/authorized_keys priv/acme/*"},
     {"guests of other nodes", "nodes/*/qemu-server/*.conf nodes/*/lxc/*.conf"}}};

bool matches_one_of(const std::string& path, std::string_view patterns) {
    return std::ranges::any_of(split(patterns, " "), [&](const std::string& pattern) {
        return ::fnmatch(pattern.c_str(), path.c_str(), 0) == 0;
    });
}

// Follows the links in the root of /etc/pve.
std::string stored_path(std::string_view written, const Sides& sides) {
    Lines parts = split(std::filesystem::path(written).lexically_normal().string(), "/");
    if (!parts.empty() && is_one_of(parts[0], "local qemu-server lxc openvz")) {
        parts[0] = "nodes/" + sides.node + (parts[0] == "local" ? "" : '/' + parts[0]);
    }
    return joined(parts, "/");
}

// Of a directory, only the files that are not the datacenter's.
void add_path(const std::string& path, const Files& files, std::set<std::string>& named) {
    if (files.contains(path)) {
        named.insert(path);
    }
    for (auto below = files.lower_bound(path + '/');
         below != files.end() && below->first.starts_with(path + '/'); ++below) {
        if (purpose_of(below->first).empty()) {
            named.insert(below->first);
        }
    }
}

// `rest` follows "/etc/pve/". Its path may have a space or a comma, so several ends are tried.
void add_named(std::string_view rest, const Sides& sides, std::set<std::string>& named) {
    constexpr std::size_t kPathBytesMax = 1024;
    constexpr int kEndsTried = 8;
    rest = rest.substr(0, kPathBytesMax);
    std::size_t from = 0;
    for (int tried = 0; tried < kEndsTried && from <= rest.size(); ++tried) {
        const std::size_t end =
            std::min(rest.find_first_of(" \t,;:=\"'\\()<>|&", from), rest.size());
        add_path(stored_path(rest.substr(0, end), sides), sides.own, named);
        from = end + 1;
    }
}

}  // namespace

bool is_generated(const std::string& path) { return matches_one_of(path, kGenerated); }

std::string_view purpose_of(const std::string& path) {
    const auto* found = std::ranges::find_if(
        kPurposes, [&](const auto& purpose) { return matches_one_of(path, purpose.second); });
    return found != kPurposes.end() ? found->first : std::string_view{};
}

std::set<std::string> node_files(const Sides& sides) {
    std::set<std::string> paths;
    for (const auto& [path, text] : sides.own) {
        if (path.starts_with(sides.directory()) && !Guest::at(path) && !is_generated(path) &&
            !split(path, "/").back().starts_with(kStagedPrefix)) {
            paths.insert(path);
        }
    }
    return paths;
}

std::set<std::string> files_named(const Lines& lines, const Sides& sides) {
    std::set<std::string> named;
    for (const std::string_view line : lines) {
        for (std::size_t at = 0; (at = line.find(kMountPrefix, at)) != std::string_view::npos;) {
            at += kMountPrefix.size();
            add_named(line.substr(at), sides, named);
        }
    }
    std::erase_if(named, [&](const std::string& path) {
        return is_generated(path) || path.starts_with(sides.directory());
    });
    return named;
}

Lines compare_files(const std::set<std::string>& paths, const Sides& sides, Lines& missing) {
    Lines problems;
    for (const std::string& path : paths) {
        const auto theirs = sides.cluster.find(path);
        if (theirs != sides.cluster.end() && theirs->second == sides.own.at(path)) {
            continue;
        }
        if (!purpose_of(path).empty()) {
            problems.push_back("needs " + path +
                               ", of which the cluster's version will apply. Let it use a copy "
                               "under another name");
        } else if (theirs != sides.cluster.end()) {
            problems.push_back("needs " + path +
                               ", but the cluster has another file of that name. Make the two "
                               "equal, or rename or remove one of them");
        } else {
            missing.push_back(path);
        }
    }
    return problems;
}

}  // namespace pvecm::guests
