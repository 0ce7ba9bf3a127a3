// The host names on this host's disk: that of its next boot, and those of its last rename.
#pragma once

#include <string>

namespace totemctl::health {

inline constexpr const char* kHostnamePath = "/etc/hostname";
// `pvecm rename` writes these two files first, and renames the second to /etc/hostname last.
inline constexpr const char* kFormerHostnamePath = "/etc/hostname.pvecm-old";
inline constexpr const char* kStagedHostnamePath = "/etc/hostname.pvecm-new";

// Each ends before its first dot, and is empty if its file is missing.
struct StoredNames {
    std::string at_boot{};
    std::string staged{};
    std::string former{};
};

// `root` is put before each path.
[[nodiscard]] StoredNames read_stored_names(const std::string& root = {});

}  // namespace totemctl::health
