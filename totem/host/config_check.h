// Whether totemd could start on this host with a file that is to replace the present one.
#pragma once

#include <string>
#include <vector>

#include "totem/config/review.h"

namespace totem::host {

struct ConfigPaths {
    std::string config;     // where the file is to be installed
    std::string key;        // the key file, if the configuration names none
    std::string root = {};  // the paths in the configuration lie below it
};

// config::examine_for_cluster(), and then the files that the configuration names: the key, the log
// files and the state directory. A missing quorum provider is a problem here too. The verdict has a
// config exactly when it has no problems.
[[nodiscard]] config::Verdict examine_on_host(const config::Candidate& file,
                                              const config::ResolveOptions& options,
                                              const ConfigPaths& paths);

// The problem of a file without a quorum provider, for a cluster that has one.
[[nodiscard]] config::Problem dropped_provider(const std::string& file_name);

}  // namespace totem::host
