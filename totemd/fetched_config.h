// Checks a corosync.conf that another node has sent, as a start would, and installs it.
//
// Reads and writes files and asks the resolver, so it may take seconds.
#pragma once

#include <optional>
#include <string>

#include "reconfig/rejoin/setup.h"
#include "totem/core/result.h"
#include "totem/core/text.h"
#include "totemd/configuration.h"
#include "totemd/options.h"

namespace totem::daemon {

struct Installed {
    std::string backup;  // empty: the host's file was not replaced
    bool needs_restart = false;
    bool ends_override = false;
    // If the file could not be stored: what to run from, and why.
    std::optional<UnstoredFile> unstored{};
    std::string store_error{};
};

// Whether cfsd installs corosync.conf on this host.
[[nodiscard]] bool uses_cfsd(const CommandLine& line);

// Where a replaced edit is saved. The next change does not reuse that name.
[[nodiscard]] inline std::string rival_path(const std::string& path, std::uint64_t version) {
    return totem::text("{}.rival-{}", path, version);
}

// After an error, which is one line for the log, the host's file is unchanged.
[[nodiscard]] Result<Installed> install_fetched(const CommandLine& line,
                                                const Configuration& running,
                                                const reconfig::rejoin::Fetched& file);

}  // namespace totem::daemon
