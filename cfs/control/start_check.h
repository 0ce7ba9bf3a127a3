// The request for whether a node would come back after a reboot.
#pragma once

#include <string_view>

namespace cfs::control {

// node, offset -> data, next. Offset 0 begins a check, and the client repeats the request with
// `next` until that is 0. `data` then says why the node would not come back, and is empty if it
// would.
inline constexpr std::string_view kStartCheck = "start-check";

}  // namespace cfs::control
