// What each profile of random faults does, in one line.
#pragma once

#include <string>
#include <string_view>

namespace sim {

// `profile` must exist.
[[nodiscard]] std::string_view profile_summary(std::string_view profile);
// What `--faults list` prints.
[[nodiscard]] std::string profile_list();

}  // namespace sim
