// The commands with which a keeper gives up its /etc/pve, and takes that of overridden sleepers.
//
// They move the database of cfsd or pmxcfs to a new directory before they end the keeper's wait. So
// they may be interrupted after any step, and repeated.
#pragma once

#include <string>

namespace health {

// For sleepers that have edited corosync.conf. `source` names their file for scp.
[[nodiscard]] std::string rejoin_with_config(bool cfsd, const std::string& source,
                                             const std::string& path);
// For sleepers that have not. The keeper then joins as one with a new disk does.
[[nodiscard]] std::string rejoin_as_new(bool cfsd, const std::string& state_directory);

}  // namespace health
