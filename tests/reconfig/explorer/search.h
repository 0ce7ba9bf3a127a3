// A breadth-first search of every story of faults and edits of corosync.conf, within bounds.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "tests/reconfig/explorer/moves.h"

namespace reconfig::rejoin::explorer {

struct Result {
    std::size_t states = 0;
    std::size_t with_commands = 0;  // healed states from which only commands lead to one ring
    bool complete = false;          // more moves would reach no further state
    std::map<std::string, std::string> stories;  // the shortest one for each broken property
};

[[nodiscard]] Result explore(const Site& site, const Bounds& bounds);
// Searches only the states along `story`, which has the moves as explore() prints them. The
// commands that end a story are left out, since all are tried.
[[nodiscard]] Result replay(const Site& site, const Bounds& bounds, const std::string& story);

}  // namespace reconfig::rejoin::explorer
