// Quorate's promises in the plain words of docs/reference/properties.md, and which runs check each.
#pragma once

#include <string>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/tally.h"

namespace sim {

struct PlainPromise {
    std::string sentence{};
    std::string profile{};  // one that checks it
    // Whether a run has checked it.
    bool (*checked_by)(const Options&, const Tally&) = nullptr;
};

// In the order of the page.
[[nodiscard]] const std::vector<PlainPromise>& plain_promises();

}  // namespace sim
