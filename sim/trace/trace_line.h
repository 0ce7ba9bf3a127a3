// TraceLine: one event of a run as numbers and a sentence, which is filled in only when it is read.
#pragma once

#include <cstdint>
#include <string>

#include "sim/trace/record.h"

namespace sim {

struct TraceLine {
    // In the sentence, {ring} and {detail} stand for these fields, and {a}, {b} and {c} for the
    // numbers. A number may be followed by how to read it:
    //   {a:nodes}          a set of nodes
    //   {a:high} {a:low}   its upper or lower 32 bits
    //   {a:no|yes}         the word with that index; {a:low:no|yes} chooses by the lower bits
    //   {a:obstacle}       why cfsd cannot write
    //   {a:paths}          two totem::link::Fault values as decimal digits, in and out
    const char* sentence = "";
    Where where;
    RingId ring;
    NodeMask a = 0;  // as wide as a set of nodes
    NodeMask b = 0;
    NodeMask c = 0;
    const char* detail = "";
};

[[nodiscard]] constexpr std::uint64_t pack(std::uint32_t high, std::uint32_t low) noexcept {
    return (std::uint64_t{high} << 32U) | low;
}

// Time, node and sentence.
[[nodiscard]] std::string format(const TraceLine& line);
// Likewise for a sentence about no node.
[[nodiscard]] std::string format(Instant at, const std::string& sentence);

}  // namespace sim
