// The files that Proxmox's web interface reads as www-data. Paths are from the root: "/user.cfg".
#pragma once

#include <string_view>

namespace cfs {

// Such a file, or a directory that leads to one.
[[nodiscard]] bool is_web_path(std::string_view path, bool directory);
// As is_web_certificate() in access.h, for a file that need not exist.
[[nodiscard]] bool is_web_certificate_path(std::string_view path);

}  // namespace cfs
