#include "pvecm/guests/storage_place.h"

#include <algorithm>
#include <array>

namespace pvecm::guests {

namespace {

// No volume depends on these, so the cluster's values may replace the node's.
constexpr std::string_view kHarmlessKeys =
    "content nodes disable format options bwlimit preallocation prune-backups maxfiles "
    "max-protected-backups username domain smbversion fingerprint encryption-key master-pubkey "
    "krbd fuse sparse blocksize nowritecache mkdir create-base-path create-subdirs";
constexpr std::string_view kOffByDefault =
    "shared snapshot-as-volume-chain is_mountpoint nocow saferemove tagged_only";
constexpr std::string_view kAlwaysShared =
    "nfs cifs glusterfs iscsi iscsidirect rbd cephfs zfs pbs";

// Types that can show the same volumes, and the keys that say where on a server those are.
struct Family {
    std::string_view types;
    std::string_view keys;
};
constexpr std::array kFamilies{Family{"dir btrfs", "path"},
                               Family{"lvm", "vgname"},
                               Family{"lvmthin", "vgname thinpool"},
                               Family{"zfspool", "pool"},
                               Family{"nfs", "export"},
                               Family{"cifs", "share subdir"},
                               Family{"glusterfs", "volume"},
                               Family{"iscsi iscsidirect", "target"},
                               Family{"zfs", "pool"},
                               Family{"rbd", "pool namespace"},
                               Family{"cephfs", "fs-name subdir"},
                               Family{"pbs", "datastore namespace"}};

// The types whose volumes are files, block devices, and Ceph images.
constexpr std::array kVolumeForms{"dir btrfs nfs cifs glusterfs cephfs",
                                  "lvm lvmthin zfspool zfs iscsi iscsidirect", "rbd"};

using Settings = std::map<std::string, std::string>;

std::string one_spelling(const std::string& key, const std::string& value) {
    if (is_one_of(key, kOffByDefault) && is_one_of(lowered(value), "0 no off false")) {
        return {};
    }
    if (value.empty() ||
        (is_one_of(key, kOffByDefault) && is_one_of(lowered(value), "yes on true"))) {
        return "1";
    }
    if (value.starts_with('/')) {
        return '/' + joined(split(value, "/"), "/");
    }
    Lines words = split(value, key == "monhost" ? " ,;" : "");
    std::ranges::sort(words);
    return joined(words, " ");
}

Settings settings_that_matter(const Section& storage) {
    Settings settings;
    if (storage.type == "rbd") {
        settings["pool"] = "rbd";
    }
    for (const auto& [key, value, end] : storage.properties) {
        settings[key] = one_spelling(key, value);
    }
    std::erase_if(settings, [&](const auto& setting) {
        const auto& [key, value] = setting;
        return value.empty() || is_one_of(key, kHarmlessKeys) ||
               (key == "shared" && is_one_of(storage.type, kAlwaysShared)) ||
               (key == "mountpoint" && value == '/' + storage.value("pool"));
    });
    return settings;
}

// Plugins have keys such as "api_host".
bool names_server(const std::string& key) {
    return std::ranges::any_of(std::array{"server", "portal", "host"},
                               [&](const char* word) { return key.contains(word); });
}

// All but the server. Of an unknown type, every setting counts except the mount point.
Lines place_on_server(const Section& storage) {
    Settings settings = settings_that_matter(storage);
    const auto* family = std::ranges::find_if(
        kFamilies, [&](const Family& one) { return is_one_of(storage.type, one.types); });
    Lines place{family != kFamilies.end() ? std::string(family->types) : storage.type};
    if (family == kFamilies.end()) {
        std::erase_if(settings, [](const auto& setting) {
            return names_server(setting.first) || is_one_of(setting.first, "path shared");
        });
        for (const auto& [key, value] : settings) {
            place.insert(place.end(), {key, value});
        }
        return place;
    }
    for (const std::string& key : split(family->keys, " ")) {
        const std::string value = storage.type == "cifs" ? lowered(settings[key]) : settings[key];
        std::ranges::copy(split(value, "/"), std::back_inserter(place));
    }
    return place;
}

// Without brackets and port.
std::string host_of(const std::string& server) {
    if (server.starts_with('[')) {
        return server.substr(1, server.find(']') - 1);
    }
    return std::ranges::count(server, ':') == 1 ? server.substr(0, server.find(':')) : server;
}

Lines ceph_monitors(const Files& files) {
    for (const std::string_view line : lines_of(text_of(files, "ceph.conf"))) {
        const std::size_t equals = line.find('=');
        if (split(line.substr(0, equals), " \t_-") == Lines{"mon", "host"}) {
            return split(line.substr(equals + 1), " \t\r,;");
        }
    }
    return {};
}

// The names and addresses of its servers. `files` are those of its side.
std::set<std::string> servers_of(const Section& storage, const Files& files, const Sides& sides) {
    Lines servers;
    for (const auto& [key, value] : settings_that_matter(storage)) {
        std::ranges::copy(split(names_server(key) ? value : "", " ,;"),
                          std::back_inserter(servers));
    }
    if (servers.empty() && is_one_of(storage.type, "rbd cephfs")) {
        servers = ceph_monitors(files);
    }
    std::set<std::string> all;
    for (const std::string& server : servers) {
        const Lines addresses = sides.resolve(host_of(server));
        all.insert(addresses.begin(), addresses.end());
        all.insert(lowered(host_of(server)));
    }
    return all;
}

bool is_served_here(const std::set<std::string>& servers, const Sides& sides) {
    return std::ranges::any_of(servers, [&sides](const std::string& server) {
        return server == lowered(sides.node) || server.starts_with("127.") ||
               std::ranges::count(sides.addresses, server) != 0;
    });
}

// Whether `remote` names the directory or pool of `local`.
bool is_export_of(const Section& remote, const Section& local) {
    const auto same = [&](const char* remote_key, const char* local_key) {
        return split(remote.value(remote_key), "/") == split(local.value(local_key), "/");
    };
    return (remote.type == "nfs" && is_one_of(local.type, "dir btrfs") && same("export", "path")) ||
           (remote.type == "zfs" && local.type == "zfspool" && same("pool", "pool"));
}

// An unknown type may have volumes of any form.
bool may_share_volumes(const Section& one, const Section& other) {
    const auto form_of = [](const Section& storage) {
        return std::ranges::find_if(
            kVolumeForms, [&](const char* types) { return is_one_of(storage.type, types); });
    };
    return form_of(one) == form_of(other) || form_of(one) == kVolumeForms.end() ||
           form_of(other) == kVolumeForms.end();
}

// A share has a name of its own, NFS 4 has a root of its own, and a shared directory may be a mount
// of anything.
bool may_be_one_place(const Section& one, const Section& other, bool one_machine) {
    if (is_local(one) && is_local(other)) {
        return one.type == "dir" && other.type == "dir" && one.has_on("shared") &&
               other.has_on("shared");
    }
    const bool named_alike =
        lowered(place_on_server(one).back()) == lowered(place_on_server(other).back());
    if (one.type == other.type) {
        return one.type == "nfs" && one_machine && named_alike;
    }
    const auto is_mount = [](const Section& storage) {
        return storage.type == "dir" && storage.has_on("shared");
    };
    return may_share_volumes(one, other) &&
           (one_machine || named_alike || is_mount(one) || is_mount(other));
}

}  // namespace

bool is_local(const Section& storage) {
    return is_one_of(storage.type, "dir btrfs lvm lvmthin zfspool");
}

std::string content_of(const Section& storage) {
    if (storage.find("content") != nullptr) {
        return storage.value("content");
    }
    if (is_one_of(storage.type, "pbs cephfs esxi")) {
        return storage.type == "esxi" ? "import" : "backup";
    }
    return storage.type == "lvm" || is_one_of(storage.type, kAlwaysShared) ? "images"
                                                                           : "images,rootdir";
}

bool holds_disks(const Section& storage) {
    return is_one_of("images", content_of(storage)) || is_one_of("rootdir", content_of(storage));
}

std::string settings_text(const Section& storage) {
    Lines parts{storage.type};
    for (const auto& [key, value] : settings_that_matter(storage)) {
        parts.push_back(joined({key, value}, " "));
    }
    return joined(parts);
}

Likeness compare_places(const Section& own, const Section& theirs, const Sides& sides) {
    const std::set<std::string> here = servers_of(own, sides.own, sides);
    const std::set<std::string> there = servers_of(theirs, sides.cluster, sides);
    const bool one_server = std::ranges::find_first_of(here, there) != here.end();
    if (place_on_server(own) == place_on_server(theirs)) {
        return here == there || one_server ? Likeness::kSame : Likeness::kOtherServer;
    }
    const bool both_here = (is_local(own) || is_served_here(here, sides)) &&
                           (is_local(theirs) || is_served_here(there, sides));
    if (both_here && (is_export_of(theirs, own) || is_export_of(own, theirs))) {
        return Likeness::kExported;
    }
    return may_be_one_place(own, theirs, one_server || both_here) ? Likeness::kPossible
                                                                  : Likeness::kDifferent;
}

}  // namespace pvecm::guests
