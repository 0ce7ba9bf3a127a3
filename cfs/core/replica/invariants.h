// Lets a part of the replica state its invariants as a table.
#pragma once

#include <initializer_list>
#include <optional>
#include <string_view>

namespace cfs::replication {

struct Invariant {
    bool holds = true;
    std::string_view otherwise;  // what is wrong if it does not hold
};

[[nodiscard]] inline std::optional<std::string_view> first_broken(
    std::initializer_list<Invariant> invariants) {
    for (const Invariant& each : invariants) {
        if (!each.holds) {
            return each.otherwise;
        }
    }
    return std::nullopt;
}

}  // namespace cfs::replication
