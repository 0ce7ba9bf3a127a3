// Tally: how often each property was checked, and how often an exception excused it.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace sim {

struct Occasions {
    std::uint64_t checked = 0;
    std::map<std::string_view, std::uint64_t> excused;  // by cause
};

// By property. All keys are string literals.
using Tally = std::map<std::string_view, Occasions>;

}  // namespace sim
