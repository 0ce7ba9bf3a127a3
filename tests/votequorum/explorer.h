// Every state that a small cluster of real votequorum services can reach by partitions, merges,
// crashes, leaves, restarts, reloads and the passing of time (properties.md Q15).
//
// With a quorum device every node has its client, and it votes for one ring at a time, or for none:
// that much is the arbiter's promise. For which one is any of its choices.
//
// Breadth first, so that what is found is found by a shortest way. A state is what decides the
// future: where nodes are alike, which of them it is does not matter, and one of such states stands
// for all. Services cannot be copied; a state is reached again by going its way again.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "votequorum/core/options.h"

namespace votequorum_test {

// Bit i is node i + 1.
using NodeSet = std::uint32_t;

struct Step {
    enum class Kind : std::uint8_t {
        kRing,     // `nodes` find each other, and whom they leave behind notices
        kRestart,  // one node, which is alone then; down it would be the same to the others
        kLeave,    // the same, after it has left in order
        kWait,     // longer than last_man_standing_window
        kReload,   // of the same file, on all nodes
        kDevice,   // the quorum device changes its mind
    };
    Kind kind{};
    NodeSet nodes = 0;
    // The device votes for the ring with this node from then on.
    totem::NodeId device = totem::kNoNode;
};
using Way = std::vector<Step>;

struct Found {
    std::size_t states = 0;
    // To two rings that are quorate at the same time. The search ends there, and the numbers below
    // are those of the states before.
    std::optional<Way> two_sides;
    // Most nodes on one ring without quorum, while nobody else has it either.
    std::size_t stuck = 0;
    // Fewest nodes on a quorate ring.
    std::size_t fewest = 0;
};

// All nodes are started, and each is alone. `options` are those of every node but for
// Options::self. With allow_downscale they have all met before, and remember their number.
struct Setup {
    std::uint32_t nodes = 0;
    votequorum::Options options;
    bool tracks_votes = false;  // expected_votes_tracking, with a file that survives
};
[[nodiscard]] Found explore(const Setup& setup);

// The rings at first and after each step, "**1 2 3** / 4 5", with quorate ones in bold.
// For whom a device votes is not told.
[[nodiscard]] std::string tell(const Setup& setup, const Way& way);

}  // namespace votequorum_test
