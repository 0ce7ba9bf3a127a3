// Checks a corosync.conf that a member has sent, as a start would, and installs it.
//
// Reads and writes files and asks the resolver, so it may take seconds.
#pragma once

#include <cstdint>
#include <string>

#include "totem/core/result.h"
#include "totemd/configuration.h"
#include "totemd/options.h"

namespace totem::daemon {

struct Installed {
    std::string backup;  // empty: the host's file was as new already, and stays
    bool needs_restart = false;
};

// `version` is the one that the member announced. After an error, which is one line for the log,
// the host's file is unchanged.
[[nodiscard]] Result<Installed, std::string> install_fetched(const CommandLine& line,
                                                             const Configuration& running,
                                                             const std::string& text,
                                                             std::uint64_t version);

}  // namespace totem::daemon
