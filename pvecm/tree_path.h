// Paths in /etc/pve as they are typed on a command line.
#pragma once

#include <functional>
#include <optional>
#include <string>

namespace pvecm {

// "/a/b" for "a/b", "/a/b/" and "/etc/pve/a/b"; empty for the root; none if it leads outside.
// A relative path starts at the mount, or at the working directory if that is in it. Links such as
// qemu-server are followed.
[[nodiscard]] std::optional<std::string> path_in_tree(const std::string& mount,
                                                      const std::string& typed);

// The same, but none unless `exists` accepts the path. A name that does not exist below the working
// directory is tried from the root, unless it begins with "." or has "..".
[[nodiscard]] std::optional<std::string> find_in_tree(
    const std::string& mount, const std::string& typed,
    const std::function<bool(const std::string&)>& exists);

}  // namespace pvecm
