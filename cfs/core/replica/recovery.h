// The rules for a replica whose database was damaged while it was stopped. It starts empty, and
// knows from the mark how far it had come.
//
// Source: docs/internals/replication.md, "A lost database".
#pragma once

#include <compare>
#include <cstdint>
#include <optional>

#include "cfs/core/tree/store.h"

namespace cfs {

// How far a database has durably come. It is kept outside, and may lag, but is never ahead.
struct StoreMark {
    std::uint64_t promise = 0;
    Position position{};
    friend bool operator==(const StoreMark&, const StoreMark&) = default;
    friend std::strong_ordering operator<=>(const StoreMark&, const StoreMark&) = default;
};

[[nodiscard]] StoreMark mark_of(const Promise& promise, const Position& position);

// For the empty database that replaces a damaged one. Without a mark, no position is enough.
[[nodiscard]] Promise promise_after_damage(const std::optional<StoreMark>& mark);
// Present while the database is such a replacement.
[[nodiscard]] std::optional<Position> lost_position(const Promise& promise);
// For an older database that the administrator accepts. It counts as a newcomer, and keeps the
// node's highest promise.
[[nodiscard]] Promise promise_after_accepting(const Promise& older, std::uint64_t highest);

}  // namespace cfs
