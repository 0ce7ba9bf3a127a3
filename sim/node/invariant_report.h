// Fails the seed for an invariant that a daemon would only report (totem/core/invariant_table.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sim/trace/recorder.h"

namespace sim {

// A planted bug that is to prove a checker must get past the invariants, which often see it first.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): set once, at the start
inline bool daemon_invariants_ignored = false;

inline void report_invariant(Recorder& recorder, const char* property,
                             const std::optional<std::string_view>& broken, const Where& where) {
    if (broken && !daemon_invariants_ignored) {
        recorder.report({"invariants", property, std::string(*broken), where});
    }
}

// The text of each of the ring's invariants begins with its property.
inline void report_ring_invariant(Recorder& recorder, const std::optional<std::string_view>& broken,
                                  const Where& where) {
    if (broken) {
        recorder.report({"invariants", std::string(broken->substr(0, broken->find(' '))),
                         std::string(*broken), where});
    }
}

}  // namespace sim
