#include "cfs/core/status/proxmox_version.h"

#include <algorithm>
#include <array>

#include "totem/core/parse_number.h"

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

using PackageVersion = std::array<unsigned, 3>;  // the numbers that it lacks are 0

std::optional<PackageVersion> package_version(std::string_view dpkg_status,
                                              std::string_view package) {
    while (!dpkg_status.empty()) {
        const std::string_view stanza = take_until(dpkg_status, "\n\n");
        if (dpkg_field(stanza, "Package") != package ||
            dpkg_field(stanza, "Status").ends_with(" config-files")) {
            continue;
        }
        std::string_view version = dpkg_field(stanza, "Version");
        version.remove_prefix(version.find(':') + 1);  // the epoch, if any
        PackageVersion numbers{};
        for (unsigned& number : numbers) {
            number = totem::leading_number<unsigned>(take_until(version, ".")).value_or(0);
        }
        if (numbers != PackageVersion{}) {
            return numbers;
        }
    }
    return std::nullopt;
}

}  // namespace

std::optional<unsigned> proxmox_version(std::string_view dpkg_status) {
    const auto manager = package_version(dpkg_status, "pve-manager");
    const auto version = manager ? manager : package_version(dpkg_status, "pve-cluster");
    return version ? std::optional(version->front()) : std::nullopt;
}

bool proxmox_knows_cluster_id(std::string_view dpkg_status) {
    const auto cluster = package_version(dpkg_status, "pve-cluster");
    return cluster ? *cluster >= PackageVersion{9, 1, 13}
                   : package_version(dpkg_status, "pve-manager") >= PackageVersion{9, 2, 33};
}

}  // namespace cfs
