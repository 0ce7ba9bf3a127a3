// Which timers decide that a node has failed, and why: for the log and for `explain`.
#pragma once

#include <string>

#include "totem/group/stack.h"
#include "totemd/configuration.h"

namespace totem::daemon {

[[nodiscard]] std::string timers_text(const Configuration& configuration,
                                      const group::Stack& stack);

}  // namespace totem::daemon
