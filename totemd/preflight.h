// What only the files that a configuration names can tell: whether a start would come through.
#pragma once

#include <string>
#include <vector>

#include "totem/process/process.h"
#include "totemd/configuration.h"
#include "totemd/options.h"

namespace totem::daemon {

using process::Failure;

[[nodiscard]] ConfigurationSource source_of(const CommandLine& line);

// Below --root, as everything of such a daemon.
[[nodiscard]] std::string state_directory(const CommandLine& line,
                                          const Configuration& configuration);
// Why nothing can be stored in that directory; empty: it can.
[[nodiscard]] std::string state_directory_problem(const std::string& directory);

// Every problem of log files, key and state directory, in the order in which a start would meet
// them. Makes and changes nothing.
[[nodiscard]] std::vector<Failure> start_problems(const CommandLine& line,
                                                  const Configuration& configuration);

}  // namespace totem::daemon
