// The rules for a replica whose database was damaged or set back while it was stopped. It
// knows from the mark how far it had come.
//
// Source: docs/internals/replication.md, "A lost database".
#pragma once

#include <compare>
#include <cstdint>
#include <optional>

#include "cfs/core/tree/state.h"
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
// Present while the database is such a replacement, or older than its mark.
[[nodiscard]] std::optional<Position> lost_position(const Promise& promise);
// Whether the database is an empty one that replaces a damaged one.
[[nodiscard]] inline bool lacks_files(const State& state, const Promise& promise) {
    return state.position().index == 0 && lost_position(promise);
}
// For an older database. It counts as a newcomer, and keeps the node's highest promise. With
// `lost`, it counts only under an override until it is there again.
[[nodiscard]] Promise promise_after_accepting(const Promise& older, std::uint64_t highest,
                                              const std::optional<Position>& lost = std::nullopt);

}  // namespace cfs
