// The host names on this host's disk: that of its next boot, and that of an unfinished rename.
#pragma once

#include <string>

namespace totemctl::health {

inline constexpr const char* kHostnamePath = "/etc/hostname";
// `pvecm rename` writes this file first, and renames it to /etc/hostname last.
inline constexpr const char* kStagedHostnamePath = "/etc/hostname.pvecm-new";

// Each ends before its first dot, and is empty if its file is missing.
struct StoredNames {
    std::string at_boot{};
    std::string staged{};
};

// `root` is put before both paths.
[[nodiscard]] StoredNames read_stored_names(const std::string& root = {});

}  // namespace totemctl::health
