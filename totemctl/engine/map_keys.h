// Reads many keys of the cluster engine's maps as text.
#pragma once

#include <map>
#include <string>

#include "totem/core/result.h"
#include "totemctl/engine/door.h"

namespace totemctl {

// Values by key. Unsigned numbers are in decimal.
using MapKeys = std::map<std::string, std::string>;

// The keys that begin with `prefix`; "stats." selects the statistics map. A setting has the value
// that is in force, even if a client has stored another.
[[nodiscard]] totem::Result<MapKeys, DoorError> read_keys(const std::string& prefix);

}  // namespace totemctl
