// The notifier of one node: `totemctl notify run`. health/notifier.h has its rules.
#pragma once

#include "totemctl/health/sources.h"

namespace totemctl::notify {

[[noreturn]] void run_service(health::Sources sources);

}  // namespace totemctl::notify
