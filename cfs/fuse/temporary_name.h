// The names of Proxmox's temporary files.
#pragma once

#include <optional>
#include <string_view>

namespace cfs {

// NAME, if `name` has the form NAME.tmp.PID.
[[nodiscard]] inline std::optional<std::string_view> target_of_temporary(std::string_view name) {
    constexpr std::string_view kInfix = ".tmp.";
    const std::string_view stem = name.substr(0, name.find_last_not_of("0123456789") + 1);
    if (stem.size() == name.size() || !stem.ends_with(kInfix)) {
        return std::nullopt;
    }
    return stem.substr(0, stem.size() - kInfix.size());
}

}  // namespace cfs
