#include "pvecm/change/running_config.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "pvecm/config_change.h"
#include "totem/config/editor.h"
#include "totem/core/text.h"
#include "totem/host/config_file.h"

namespace pvecm {

namespace config = totem::config;

namespace {

// The sections for which the map has what the file had, and little else.
constexpr std::array kMappedSections{"totem.", "nodelist.", "quorum.", "logging.", "system."};
constexpr std::string_view kSubsystemKeys = "logging.logger_subsys.";

bool is_setting(const std::string& name) {
    return name != "nodelist.local_node_pos" && name != "quorum.cancel_wait_for_all" &&
           std::ranges::any_of(kMappedSections,
                               [&](const char* section) { return name.starts_with(section); });
}

// Empty if the ring daemon does not answer.
MapKeys running_keys(Context& context) {
    MapKeys all;
    for (const char* section : kMappedSections) {
        auto keys = context.cluster.keys(section);
        if (!keys) {
            return {};
        }
        all.merge(*keys);
    }
    return all;
}

std::string map_value(const config::Key& key) {
    if (key.type == config::KeyType::kI32) {
        return std::to_string(static_cast<std::int32_t>(key.number));
    }
    return key.type == config::KeyType::kString ? key.text : std::to_string(key.number);
}

// Where the map would differ from `running` if the daemon ran `text`. None if that is unreadable.
std::optional<std::vector<std::string>> unmatched_keys(Context& context, const std::string& text,
                                                       MapKeys running) {
    const config::Candidate candidate = candidate_of(context, text, "corosync.conf");
    const auto& file = candidate.loaded.draft;
    if (!file) {
        return std::nullopt;
    }
    const auto resolved = examine_for_cluster(candidate, resolve_options()).resolved;
    std::vector<std::string> names;
    for (const config::Key& key : resolved ? merged_keys(*file, *resolved) : file->keys) {
        if (const auto found = running.extract(key.name);
            !found || found.mapped() != map_value(key)) {
            names.push_back(key.name);
        }
    }
    for (const auto& [name, value] : running) {
        names.push_back(name);
    }
    std::erase_if(names, [&](const std::string& name) {
        // The daemon shows its own address there, whatever the file says.
        return !is_setting(name) || (name.ends_with(".bindnetaddr") && file->find(name) == nullptr);
    });
    return names;
}

// After a refused reload, the daemon still runs the file that cfsd has replaced. On a full disk it
// runs the cluster's file from memory.
ConfigInUse closest_file(Context& context, const MapKeys& running) {
    const auto distance = [](const std::vector<std::string>& names) {
        return std::pair(std::ranges::count(names, "totem.config_version"), names.size());
    };
    const std::string own = context.config.path();
    ConfigInUse best;
    for (const std::string& path :
         {own, totem::host::backup_path(own, "cfsd"), context.shared_config_path}) {
        const auto text = read_text(path);
        const auto names = text ? unmatched_keys(context, *text, running) : std::nullopt;
        if (names && (best.file.empty() || distance(*names) < distance(best.unmatched))) {
            best = {*text, *text, *names};
        }
        if (names && names->empty()) {
            break;
        }
    }
    return best;
}

// Gives the file as many nodes as the daemon has, and no network that the daemon lacks.
void match_sections(config::ConfigEditor& editor, const MapKeys& running) {
    const auto runs = [&](const std::string& section) {
        const auto next = running.lower_bound(section + '.');
        return next != running.end() && next->first.starts_with(section + '.');
    };
    const auto node = [](unsigned position) { return totem::text("nodelist.node.{}", position); };
    unsigned nodes = 0;
    for (; runs(node(nodes)); ++nodes) {
        if (!editor.has_section(node(nodes))) {
            editor.add_node({});
        }
    }
    while (editor.has_section(node(nodes)) && editor.text()) {
        editor.remove_node(nodes);
    }
    for (unsigned link = 0; link <= config::kLinkMax; ++link) {
        if (const std::string section = totem::text("totem.interface.{}", link); !runs(section)) {
            editor.remove_section(section);
        }
    }
}

// The editor cannot address these sections by their names, so all of them are written again.
void match_subsystems(config::ConfigEditor& editor, const MapKeys& running) {
    std::map<std::string, std::vector<config::Item>> sections;
    for (const auto& [name, value] : running) {
        if (const auto dot = name.rfind('.'); name.starts_with(kSubsystemKeys)) {
            sections[name.substr(0, dot)].push_back({.name = name.substr(dot + 1), .value = value});
        }
    }
    editor.remove_section("logging.logger_subsys");
    for (const auto& [name, items] : sections) {
        editor.add_section("logging", {.name = "logger_subsys", .section = true, .items = items});
    }
}

// The daemon derives some keys that a file leaves out. Such a key gets a line only if it still
// differs after those that it is derived from are right.
enum class KeyOrder : std::uint8_t { kPlain, kNodeId, kNetwork };

KeyOrder order_of(const std::string& name) {
    if (name.ends_with(".nodeid")) {
        return KeyOrder::kNodeId;
    }
    return name.starts_with("totem.interface.") ? KeyOrder::kNetwork : KeyOrder::kPlain;
}

bool has_default(const std::string& name) {
    return name.ends_with(".nodeid") || name.ends_with(".mcastport") ||
           name.ends_with(".mcastaddr");
}

void match_keys(config::ConfigEditor& editor, const MapKeys& running,
                const std::vector<std::string>& names, KeyOrder order) {
    for (const std::string& name : names) {
        if (!running.contains(name) || (order < order_of(name) && has_default(name))) {
            editor.remove_key(name);
        } else if (order_of(name) == order && !name.starts_with(kSubsystemKeys)) {
            editor.set(name, running.at(name));
        }
    }
}

// None if the daemon's values make no valid file.
std::optional<ConfigInUse> corrected(Context& context, ConfigInUse used, const MapKeys& running) {
    config::ConfigEditor editor{used.file};
    match_sections(editor, running);
    match_subsystems(editor, running);
    for (const KeyOrder order : {KeyOrder::kPlain, KeyOrder::kNodeId, KeyOrder::kNetwork}) {
        match_keys(editor, running, used.unmatched, order);
        const auto text = editor.text();
        const auto names = text ? unmatched_keys(context, *text, running) : std::nullopt;
        if (!names) {
            return std::nullopt;
        }
        used.text = *text;
        used.unmatched = *names;
    }
    const config::Candidate file = candidate_of(context, used.text, "corosync.conf");
    return examine_for_cluster(file, resolve_options()).config ? std::optional(used) : std::nullopt;
}

}  // namespace

ConfigInUse config_in_use(Context& context) {
    const MapKeys running = running_keys(context);
    if (running.empty()) {
        const auto text = read_text(context.config.path());
        return text ? ConfigInUse{*text, *text, {}} : ConfigInUse{};
    }
    const ConfigInUse closest = closest_file(context, running);
    return closest.unmatched.empty() ? closest
                                     : corrected(context, closest, running).value_or(closest);
}

}  // namespace pvecm
