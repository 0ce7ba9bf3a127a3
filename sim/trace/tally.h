// Tally: how often each property was checked, and how often an exception excused it.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace sim {

struct Occasions {
    std::uint64_t checked = 0;
    std::map<std::string_view, std::uint64_t> excused;  // by cause
    std::uint64_t seeds = 0;                            // that had an occasion
    std::uint64_t missed = 0;  // those of them in which a prediction did not hold
};

// By property. All keys are string literals.
using Tally = std::map<std::string_view, Occasions>;

}  // namespace sim
