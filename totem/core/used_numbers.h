// With which ring number a life begins: above all that earlier lives of its node used.
//
// Three things know of them, and any of them may be wrong. The ring id file may be lost, of another
// node, or an earlier state of itself. What one life notes for the next one of the same boot is
// gone with the power: the daemon keeps it in memory that outlives the process
// (totemd/state/ring_number_memo.h), the simulator in its node. The wall clock may be set back.
// What is believed is decided here, for both.
//
// Source: properties.md M1, M2, E2.7; docs/internals/protocol.md, "Start, and ring numbers".
#pragma once

#include <algorithm>
#include <cstdint>

#include "totem/core/ring_numbers.h"

namespace totem {

struct UsedNumbers {
    std::uint64_t used = 0;     // the highest in a frame; 0: none
    std::uint64_t asked = 0;    // the bound last given to the ring id file
    std::uint64_t durable = 0;  // the one last known to be in it

    // `stored` is what the ring id file holds, 0 without one; `clock_ms` the wall clock, in
    // milliseconds since 1970.
    //
    // Right above what the last life used, if the file is as that life left it: then the other
    // members need no higher bound on their disks before a ring can form. Otherwise nothing is sure
    // (a boot has passed, another daemon wrote the file, or somebody put it back), and the highest
    // of the three counts.
    [[nodiscard]] std::uint64_t begin(std::uint64_t stored, std::uint64_t clock_ms) const {
        const std::uint64_t last = RingNumbers::plausible(used) ? used : 0;
        if (last != 0 && (stored == asked || stored == durable)) {
            return last;
        }
        return std::max(spread(RingNumbers::start_over(stored, clock_ms), clock_ms), last);
    }

    // With a clock far behind the file, two boots would start at the same number if the first one's
    // write was lost. The clock's low bits tell them apart. They add less than a boot takes.
    [[nodiscard]] static std::uint64_t spread(std::uint64_t number, std::uint64_t clock_ms) {
        constexpr std::uint64_t kSpread = std::uint64_t{1} << 15U;
        const bool behind = number > clock_ms && number - clock_ms > kSpread;
        return std::min(number + (behind ? clock_ms % kSpread : 0), RingNumbers::kLargest);
    }
};

}  // namespace totem
