// The first table of docs/reference/properties.md, which the build copies.
#pragma once

#include <string_view>

namespace sim {

// One line "| sentence | properties |" for each promise.
[[nodiscard]] std::string_view promise_rows();

}  // namespace sim
