// Error: what a step of a command returns.
#pragma once

#include <optional>
#include <string>

namespace pvecm {

// What went wrong, for stderr and without the last line end; none on success.
using Error = std::optional<std::string>;

}  // namespace pvecm
