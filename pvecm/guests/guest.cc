#include "pvecm/guests/guest.h"

#include <algorithm>
#include <array>

#include "cfs/core/tree/name.h"
#include "pvecm/guests/definitions.h"
#include "pvecm/guests/storage_types.h"

namespace pvecm::guests {

namespace {

// A definition that a guest's setting names.
struct Resource {
    std::string_view setting;  // without its number
    std::string_view option;
    bool option_is_default;   // "OPTION=" may be left out
    std::string_view prefix;  // of the name
    Kind kind;
};

constexpr std::array kResources{
    Resource{"hostpci", "mapping", false, "", {"mapping/pci.cfg", "PCI mapping"}},
    Resource{"usb", "mapping", false, "", {"mapping/usb.cfg", "USB mapping"}},
    Resource{"virtiofs", "dirid", true, "", {"mapping/directory.cfg", "directory mapping"}},
    Resource{"cpu", "cputype", true, "custom-", {"virtual-guest/cpu-models.conf", "CPU model"}}};

// One part of a line "SETTING: VALUE,OPTION=VALUE".
struct Option {
    std::string setting;
    std::string name;
    std::string value;
};

std::vector<Option> options_of(const Guest& guest, const Files& files) {
    std::vector<Option> options;
    for (const std::string_view line : settings_of(guest, files)) {
        const std::size_t colon = line.find(':');
        std::string_view setting = trimmed(line.substr(0, colon));
        setting = setting.substr(0, setting.find_last_not_of("0123456789") + 1);
        if (colon == std::string_view::npos) {
            continue;
        }
        for (const std::string& part : split(line.substr(colon + 1), ",")) {
            const std::size_t value = part.find('=') + 1;
            options.push_back({std::string(setting),
                               std::string(trimmed(part.substr(0, value == 0 ? 0 : value - 1))),
                               std::string(trimmed(part.substr(value)))});
        }
    }
    return options;
}

}  // namespace

std::optional<Guest> Guest::at(const std::string& path) {
    const Lines parts = split(path, "/");
    if (parts.size() != 4 || parts[0] != "nodes" || !cfs::is_node_name(parts[1]) ||
        !cfs::guest_type(parts[2]) || !cfs::guest_id(parts[3])) {
        return std::nullopt;
    }
    return Guest{parts[3].substr(0, parts[3].find('.')), parts[1], path};
}

std::vector<Guest> guests_in(const Files& files, const std::string& node) {
    std::vector<Guest> guests;
    for (const auto& [path, text] : files) {
        if (auto guest = Guest::at(path); guest && (node.empty() || guest->node == node)) {
            guests.push_back(std::move(*guest));
        }
    }
    std::ranges::sort(guests, {},
                      [](const Guest& one) { return std::pair(one.id.size(), one.id); });
    return guests;
}

std::set<std::pair<std::string, std::string>> volumes_of(const Guest& guest, const Files& files) {
    const auto disks = split(guest.path, "/")[2] == "qemu-server" ? kVmDisks : kContainerVolumes;
    std::set<std::pair<std::string, std::string>> volumes;
    for (const Option& option : options_of(guest, files)) {
        const Lines parts = split(option.value, ":/");
        if (parts.size() > 1 && option.value.starts_with(parts[0] + ':')) {
            const std::string own(option.setting == "vmstate" ? kVmStates : disks);
            volumes.emplace(parts[0], is_one_of(parts[1], "iso snippets") ? parts[1] : own);
        }
    }
    return volumes;
}

std::set<std::string> bridges_of(const Guest& guest, const Files& files) {
    std::set<std::string> bridges;
    for (const Option& option : options_of(guest, files)) {
        if (option.setting == "net" && option.name == "bridge") {
            bridges.insert(option.value);
        }
    }
    return bridges;
}

Lines settings_of(const Guest& guest, const Files& files) {
    Lines settings;
    for (const std::string_view whole : lines_of(text_of(files, guest.path))) {
        const std::string_view line = trimmed(whole);
        if (!line.starts_with('#') && !line.starts_with("description:")) {
            settings.emplace_back(line);
        }
    }
    return settings;
}

std::string uid_of(const Guest& guest, const Files& files) {
    constexpr std::string_view kKey = "meta:";
    constexpr std::string_view kOption = "uid=";
    std::string_view meta;
    for (const std::string_view line : lines_of(text_of(files, guest.path))) {
        if (line.starts_with('[')) {
            break;
        }
        meta = line.starts_with(kKey) && line != kKey ? line.substr(kKey.size()) : meta;
    }
    for (const std::string& part : split(trimmed(meta), ",")) {
        if (part.starts_with(kOption)) {
            return part.substr(kOption.size());
        }
    }
    return {};
}

Lines resource_problems(const Guest& guest, const Sides& sides) {
    std::set<std::string> problems;
    for (const Option& option : options_of(guest, sides.own)) {
        const auto* resource = std::ranges::find(kResources, option.setting, &Resource::setting);
        if (resource != kResources.end() && option.value.starts_with(resource->prefix) &&
            (option.name.empty() ? resource->option_is_default : option.name == resource->option)) {
            problems.insert(definition_problem(
                resource->kind, option.value.substr(resource->prefix.size()), sides));
        }
    }
    problems.erase("");
    return {problems.begin(), problems.end()};
}

}  // namespace pvecm::guests
