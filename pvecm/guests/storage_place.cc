#include "pvecm/guests/storage_place.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "pvecm/guests/storage_types.h"
#include "totem/core/text.h"

namespace pvecm::guests {

namespace {

// No volume depends on these, so the cluster's values may replace the node's.
constexpr std::string_view kHarmlessKeys =
    "content nodes disable format options bwlimit preallocation prune-backups maxfiles "
    "max-protected-backups username domain smbversion fingerprint encryption-key master-pubkey "
    "krbd fuse sparse blocksize nowritecache mkdir create-base-path create-subdirs "
    "fast-io-fail-tmo";
constexpr std::string_view kOffByDefault =
    "shared snapshot-as-volume-chain is_mountpoint nocow saferemove tagged_only";
constexpr std::string_view kDefaultNvmePort = ":4420";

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
    Lines words = split(value, is_one_of(key, "monhost portals") ? " \t,;" : "");
    for (std::string& word : words) {
        if (key == "portals" && word.ends_with(kDefaultNvmePort)) {
            word.resize(word.size() - kDefaultNvmePort.size());
        }
    }
    std::ranges::sort(words);
    return joined(words | std::views::drop_while(&std::string::empty), " ");
}

Settings settings_that_matter(const Section& storage) {
    const StorageType& type = type_of(storage);
    const bool always_shared = type.access == Access::kServer || type.access == Access::kCeph;
    Settings settings{{"pool", std::string(type.default_pool)}};
    for (const auto& [key, value, end] : storage.properties) {
        settings[key] = one_spelling(key, value);
    }
    std::erase_if(settings, [&](const auto& setting) {
        const auto& [key, value] = setting;
        return value.empty() || is_one_of(key, kHarmlessKeys) ||
               (key == "shared" && always_shared) ||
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
    const StorageType& type = type_of(storage);
    Lines place{type.place_keys.empty() ? storage.type : std::string(type.family())};
    if (type.place_keys.empty()) {
        std::erase_if(settings, [](const auto& setting) {
            return names_server(setting.first) || is_one_of(setting.first, "path shared");
        });
        for (const auto& [key, value] : settings) {
            place.insert(place.end(), {key, value});
        }
        return place;
    }
    for (const std::string& key : split(type.place_keys, " ")) {
        const std::string value = type.place_ignores_case ? lowered(settings[key]) : settings[key];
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
        std::ranges::copy(split(names_server(key) ? value : "", " \t,;"),
                          std::back_inserter(servers));
    }
    if (servers.empty() && type_of(storage).access == Access::kCeph) {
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
               std::ranges::contains(sides.addresses, server);
    });
}

// Whether `remote` names the directory or pool of `local`.
bool is_export_of(const Section& remote, const Section& local) {
    const auto place = [](const Section& storage) {
        return split(storage.value(type_of(storage).place_keys), "/");
    };
    return is_local(local) && type_of(remote).exports == type_of(local).family() &&
           place(remote) == place(local);
}

// An unknown type may have volumes of any form.
bool may_share_volumes(const Section& one, const Section& other) {
    const std::array forms{type_of(one).form, type_of(other).form};
    return forms[0] == forms[1] || std::ranges::contains(forms, VolumeForm::kUnknown);
}

bool is_shared_mount(const Section& storage) {
    return type_of(storage).may_be_mount && storage.has_on("shared");
}

// A share has a name of its own, NFS 4 has a root of its own, and a shared directory may be a mount
// of anything.
bool may_be_one_place(const Section& one, const Section& other, bool one_machine) {
    if (is_local(one) && is_local(other)) {
        return is_shared_mount(one) && is_shared_mount(other);
    }
    const bool named_alike =
        lowered(place_on_server(one).back()) == lowered(place_on_server(other).back());
    if (one.type == other.type) {
        return type_of(one).has_virtual_root && one_machine && named_alike;
    }
    return may_share_volumes(one, other) &&
           (one_machine || named_alike || is_shared_mount(one) || is_shared_mount(other));
}

}  // namespace

std::string settings_text(const Section& storage) {
    Lines parts{storage.type};
    for (const auto& [key, value] : settings_that_matter(storage)) {
        parts.push_back(totem::text("{} {}", key, value));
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
