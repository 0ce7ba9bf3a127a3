// The status files that Proxmox's HA services rewrite every few seconds.
#pragma once

#include <string_view>

namespace cfs {

// nodes/NAME/lrm_status and ha/manager_status, and the NAME.tmp.PID that replace them.
// `path` is from the root: "/ha/manager_status".
[[nodiscard]] constexpr bool is_ha_status(std::string_view path) noexcept {
    constexpr std::string_view kNodes = "/nodes/";
    const std::size_t slash = path.rfind('/');
    const std::string_view file = path.substr(0, path.find(".tmp.", slash));
    return file == "/ha/manager_status" ||
           (file.starts_with(kNodes) && file.find('/', kNodes.size()) == slash &&
            file.ends_with("/lrm_status"));
}

}  // namespace cfs
