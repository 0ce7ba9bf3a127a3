#include "totemd/map_settings.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <boost/asio/post.hpp>

#include "totem/config/abridge.h"
#include "totem/config/examine.h"
#include "totem/config/live_keys.h"
#include "totem/core/setting_keys.h"
#include "totem/core/text.h"

namespace totem::daemon {

using group::CmapType;
using group::CmapValue;

namespace {

template <typename Number>
std::string number_as_written(const CmapValue& value) {
    Number number{};
    std::memcpy(&number, value.bytes.data(), std::min(sizeof number, value.bytes.size()));
    return std::to_string(number);
}

// As a line of the file would have it.
std::string as_written(const CmapValue& value) {
    switch (value.type) {
        case CmapType::kInt8:
            return number_as_written<std::int8_t>(value);
        case CmapType::kInt16:
            return number_as_written<std::int16_t>(value);
        case CmapType::kInt32:
            return number_as_written<std::int32_t>(value);
        case CmapType::kInt64:
            return number_as_written<std::int64_t>(value);
        case CmapType::kFloat:
            return number_as_written<float>(value);
        case CmapType::kDouble:
            return number_as_written<double>(value);
        case CmapType::kString:
        case CmapType::kBinary:
            return value.bytes.substr(0, value.bytes.find('\0'));
        default:
            return number_as_written<std::uint64_t>(value);
    }
}

// By name; an absent value means that the key is gone.
using KeyChanges = std::map<std::string, std::optional<CmapValue>>;

KeyChanges key_changes(const config::RunningConfig& from, const config::RunningConfig& to) {
    KeyChanges changes;
    for (const config::Key& key : merged_keys(to.cluster, to.resolved)) {
        changes[key.name] = to_value(key);
    }
    for (const config::Key& key : merged_keys(from.cluster, from.resolved)) {
        if (changes[key.name] == to_value(key)) {
            changes.erase(key.name);
        }
    }
    return changes;
}

// Empty also if the keys only spell out the file's defaults.
std::string changed_settings(const config::RunningConfig& file, const config::RunningConfig& now) {
    const bool timers = file.resolved.timers != now.resolved.timers;
    const bool votes = file.cluster.quorum != now.cluster.quorum;
    std::vector<std::string> names;
    for (const auto& [name, value] : key_changes(file, now)) {
        if ((timers && name.starts_with("totem.")) || (votes && name.starts_with("quorum."))) {
            names.emplace_back(name);
        }
    }
    return totem::joined(names);
}

}  // namespace

CmapValue to_value(const config::Key& key) {
    switch (key.type) {
        case config::KeyType::kU8:
            return CmapValue::u8(static_cast<std::uint8_t>(key.number));
        case config::KeyType::kU16:
            return CmapValue::u16(static_cast<std::uint16_t>(key.number));
        case config::KeyType::kI32:
            return CmapValue::i32(static_cast<std::int32_t>(key.number));
        case config::KeyType::kU32:
            return CmapValue::u32(static_cast<std::uint32_t>(key.number));
        case config::KeyType::kU64:
            return CmapValue::u64(key.number);
        case config::KeyType::kString:
            break;
    }
    return CmapValue::text(key.text);
}

MapSettings::MapSettings(const Parts& parts, Apply apply)
    : parts_(parts), apply_(std::move(apply)) {
    on_reload();
    parts_.map.set_check(this);
}

void MapSettings::on_reload() {
    shown_ = file_ = {parts_.running.cluster, parts_.running.resolved};
    pending_ = false;
    parts_.map.erase_prefix_internal(kInForcePrefix);
    parts_.map.erase_internal(kChangedSettingsKey);
}

bool MapSettings::check(std::string_view key, CmapValue* value) {
    // The services act on these two themselves.
    if (!in_writable_section(key) || key == "totem.config_version" ||
        key == "quorum.cancel_wait_for_all") {
        return true;
    }
    if (config::is_live_key(key)) {
        return change(std::string(key), value);
    }
    show_in_force(std::string(key), value);
    return true;
}

bool MapSettings::change(const std::string& name, CmapValue* value) {
    const auto text = value != nullptr ? std::optional(as_written(*value)) : std::nullopt;
    config::Verdict verdict = examine(with_live_key(shown_.cluster, name, text),
                                      parts_.running.facts, parts_.running.options);
    if (!verdict.config || !verdict.resolved) {
        parts_.log.write(process::Severity::kError, "CMAP",
                         totem::text("Cannot change {}: {}", name, verdict.problems.front().text));
        return false;
    }
    for (const config::Warning& warning : abridged(verdict.warnings)) {
        if (!std::ranges::contains(parts_.running.warnings, to_string(warning))) {
            parts_.log.write(process::Severity::kWarning, "CMAP", warning.text);
        }
    }
    if (value != nullptr) {
        *value = to_value(*verdict.config->find(name));  // with the type that readers expect
    }
    parts_.log.write(
        process::Severity::kNotice, "CMAP",
        totem::text("{} is {} on this node until the next reload", name, text.value_or("unset")));
    move_logs_below(parts_.source.root, verdict.config->logging);
    show({std::move(*verdict.config), std::move(*verdict.resolved)});
    // The request is handled inside a step of the stack, which applying would enter again.
    if (!std::exchange(pending_, true)) {
        boost::asio::post(parts_.io, [this] { apply(); });
    }
    return true;
}

// corosync accepts such a change too, and clients read it back.
void MapSettings::show_in_force(const std::string& name, const CmapValue* value) {
    const std::vector<config::Key> keys = merged_keys(shown_.cluster, shown_.resolved);
    const auto key = std::ranges::find(keys, name, &config::Key::name);
    const CmapValue none = CmapValue::text("");
    const CmapValue in_force = key != keys.end() ? to_value(*key) : none;
    const std::string shown_as = std::string(kInForcePrefix) + name;
    if (in_force == (value != nullptr ? *value : none)) {
        parts_.map.erase_internal(shown_as);
    } else if (group::CmapStore::is_valid_key(shown_as)) {
        parts_.map.set_internal(shown_as, in_force);
    }
}

void MapSettings::show(config::RunningConfig next) {
    for (const auto& [name, value] : key_changes(shown_, next)) {
        if (value) {
            parts_.map.set_internal(name, *value);
        } else {
            parts_.map.erase_internal(name);
        }
    }
    shown_ = std::move(next);
    if (const std::string names = changed_settings(file_, shown_); names.empty()) {
        parts_.map.erase_internal(kChangedSettingsKey);
    } else {
        parts_.map.set_internal(kChangedSettingsKey, CmapValue::text(names));
    }
}

void MapSettings::apply() {
    if (!std::exchange(pending_, false)) {
        return;
    }
    Configuration next = parts_.running;
    next.cluster = shown_.cluster;
    next.resolved = shown_.resolved;
    if (const std::string error = apply_(std::move(next)); !error.empty()) {
        parts_.log.write(process::Severity::kError, "CMAP", "The last change is undone: " + error);
        show({parts_.running.cluster, parts_.running.resolved});
    }
}

}  // namespace totem::daemon
