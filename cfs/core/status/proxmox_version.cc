#include "cfs/core/status/proxmox_version.h"

#include <algorithm>
#include <charconv>

namespace cfs {

namespace {

// Removes the text up to the first separator from `rest`, and returns it.
std::string_view take_until(std::string_view& rest, std::string_view separator) {
    const std::string_view part = rest.substr(0, rest.find(separator));
    rest.remove_prefix(std::min(rest.size(), part.size() + separator.size()));
    return part;
}

std::string_view dpkg_field(std::string_view stanza, std::string_view name) {
    while (!stanza.empty()) {
        std::string_view line = take_until(stanza, "\n");
        if (take_until(line, ": ") == name) {
            return line;
        }
    }
    return {};
}

std::optional<unsigned> major_version(std::string_view dpkg_status, std::string_view package) {
    while (!dpkg_status.empty()) {
        const std::string_view stanza = take_until(dpkg_status, "\n\n");
        if (dpkg_field(stanza, "Package") != package ||
            dpkg_field(stanza, "Status").ends_with(" config-files")) {
            continue;
        }
        std::string_view version = dpkg_field(stanza, "Version");
        version.remove_prefix(version.find(':') + 1);  // the epoch, if any
        unsigned major = 0;
        if (std::from_chars(version.data(), version.data() + version.size(), major).ec ==
            std::errc{}) {
            return major;
        }
    }
    return std::nullopt;
}

}  // namespace

std::optional<unsigned> proxmox_version(std::string_view dpkg_status) {
    const auto manager = major_version(dpkg_status, "pve-manager");
    return manager ? manager : major_version(dpkg_status, "pve-cluster");
}

}  // namespace cfs
