// The files that guests and storages name by their paths, and those that are Proxmox VE's own.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "pvecm/guests/guest.h"

namespace pvecm::guests {

// The start of the name of a file that a join has written, but not yet renamed.
inline constexpr std::string_view kStagedPrefix = ".joining";

// Whether Proxmox VE or the cluster makes the file anew, as in packaging/move/node/files.sh.
[[nodiscard]] bool is_generated(const std::string& path);
// What a file of the whole datacenter is for, such as "HA". Empty for any other file.
[[nodiscard]] std::string_view purpose_of(const std::string& path);

// The node's own directory, without guests and generated files.
[[nodiscard]] std::set<std::string> node_files(const Sides& sides);
// Its further files that the lines name as /etc/pve/PATH, and those in a directory that they name.
[[nodiscard]] std::set<std::string> files_named(const Lines& lines, const Sides& sides);

// Adds the files that must come along to `missing`. Each problem continues "guest 100 ".
[[nodiscard]] Lines compare_files(const std::set<std::string>& paths, const Sides& sides,
                                  Lines& missing);

}  // namespace pvecm::guests
