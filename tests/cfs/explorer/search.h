// A breadth-first search of every story of the real replicas, up to a number of moves.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "tests/cfs/explorer/story.h"

namespace cfs::explorer {

struct Bounds {
    unsigned moves = 0;               // not counting the meeting that ends every story
    std::vector<Move::Kind> kinds{};  // empty: all
    bool stops_at_violation = false;
    bool merges_states = true;  // false: it goes on from every story, to test the fingerprints
};

struct Result {
    // How many new states there are after 0 moves, after 1 move, and so on.
    std::vector<std::size_t> states;
    // A hash of how all states end. A change of the replica that keeps every verdict keeps it.
    std::uint64_t verdicts = 0;
    std::map<std::string, std::string> stories;  // the shortest one for each broken property
};

[[nodiscard]] Result explore(const Configuration& configuration, const Bounds& bounds);
// Plays one story to its end, and says what each move has led to.
[[nodiscard]] std::string narrate(const Configuration& configuration,
                                  const std::vector<Move>& moves);

}  // namespace cfs::explorer
