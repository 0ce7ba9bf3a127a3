// `pvecm status --watch`: a live view of members, paths and files.
#pragma once

#include <cstdint>
#include <optional>

#include "pvecm/command.h"

namespace pvecm {

// Redraws a terminal every second. Any other output gets a view, without figures, whenever it has
// changed. Ends after `count` views, or when the output is closed; returns the exit status.
[[nodiscard]] int watch_status(Context& context, std::optional<std::uint32_t> count);

}  // namespace pvecm
