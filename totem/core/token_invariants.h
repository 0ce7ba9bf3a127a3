// What must hold of every regular token that a node sends (properties.md, "Ring internals").
//
// The simulator evaluates this table beside those of invariants.h; a daemon does not.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "totem/core/codec.h"
#include "totem/core/config.h"
#include "totem/core/invariant_table.h"

namespace totem {

// The first rule that `token` breaks, as "R7 ..." text; absent when all hold.
[[nodiscard]] inline std::optional<std::string_view> broken_invariant(const OrfToken& token,
                                                                      const RingConfig& config) {
    const auto exists = [&token](const RtrEntry& request) {
        return request.ring == token.ring && request.seq <= token.seq;
    };
    return first_broken({
        {token.aru <= token.seq, "R4 the aru has passed the last message"},
        {token.fcc <= config.window_size, "R7 a rotation has more frames than the window"},
        {std::ranges::all_of(token.rtr, exists), "R8 a message that was never sent is requested"},
    });
}

}  // namespace totem
