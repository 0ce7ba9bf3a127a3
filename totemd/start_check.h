// totemd --start-check: whether a start would succeed, and with which settings.
#pragma once

#include <string>
#include <string_view>

#include "totemd/configuration.h"
#include "totemd/options.h"

namespace totem::daemon {

// See health::kSettingsKey. `key_id` is empty without a key.
[[nodiscard]] std::string settings_text(const Configuration& configuration,
                                        std::string_view key_id);

// Prints the errors of a start and returns its exit status, or prints the settings and returns 0.
// It changes nothing, and may run beside the daemon.
[[nodiscard]] int run_start_check(const CommandLine& line);

}  // namespace totem::daemon
