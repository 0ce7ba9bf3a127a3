// The files in a node's directory, and their move to the directory of its new name.
#pragma once

#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/membership/node_directory.h"

namespace pvecm::renaming {

// The paths below nodes/NODE, ascending, without the files that Proxmox VE generates at boot.
[[nodiscard]] std::vector<std::string> own_files_of(const Context& context,
                                                    const std::string& node);
// The ids of the guests in that directory, ascending.
[[nodiscard]] std::vector<std::string> guests_of_node(const Context& context,
                                                      const std::string& node);
// The other names in the directory `nodes` that have files of their own.
[[nodiscard]] std::vector<std::string> other_nodes_with_files(const Context& context,
                                                              const std::string& node);

// The generated files are deleted, since they have the old name inside. Those that lie under the
// new name stay only if this host has made them. No other file is replaced or deleted, and an
// interrupted call can be repeated.
[[nodiscard]] Result<void> move_node_files(Context& context, const std::string& from,
                                           const std::string& to);

}  // namespace pvecm::renaming
