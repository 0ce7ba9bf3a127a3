// The keys by which totemd shows what clients have done to the settings in its configuration map.
#pragma once

#include <string_view>

namespace totem {

// Followed by the name of a setting that a client has changed without effect. The value is the one
// in force, or an empty string if the file has none.
inline constexpr std::string_view kInForcePrefix = "runtime.totem.in_force.";
// The names of the timers and quorum options that are in force and differ from the file, if any.
inline constexpr const char* kChangedSettingsKey = "runtime.totem.changed_settings";

// Whether the key is in a section of the file that clients may change.
[[nodiscard]] constexpr bool in_writable_section(std::string_view key) {
    return key.starts_with("totem.") || key.starts_with("quorum.") || key.starts_with("logging.");
}

}  // namespace totem
