// The English for each cause, as patterns that sentences.h fills in.
//
// %n stands for the nodes of the finding, %o for its other nodes, %e for each of those, %d for its
// detail, and %t for the name of the tool. [present|past] depends on the tense. In `reading`, %n is
// its node, %v its value, %l its limit and %x its text; %V and %L are those milliseconds in
// seconds.
#pragma once

#include <string_view>

#include "health/finding.h"

namespace totemctl::health {

struct Wording {
    totem::diagnosis::Cause cause{};
    std::string_view variant;  // empty: all variants that have no wording of their own
    std::string_view text;     // empty in a variant: that of the cause
    std::string_view advice{};
    std::string_view condition{};  // of the remedy, if it is not always right
    std::string_view reading{};
};

[[nodiscard]] Wording wording_of(const totem::diagnosis::Finding& finding);

}  // namespace totemctl::health
