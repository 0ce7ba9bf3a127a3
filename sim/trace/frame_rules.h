// What an arriving frame may do to a node, judged from outside by the rules of properties.md and
// not by the code under test (R1, M5, M6, M9, M15).
#pragma once

#include <cstdint>

#include "sim/trace/record.h"
#include "totem/core/frame.h"
#include "totem/core/invariants.h"

namespace sim {

enum class Reach : std::uint8_t {
    kAnything,
    kNoOrder,  // may make the node gather; the messages it holds and delivers stay as they are
    kNoState,  // may teach it a ring number; neither its state nor its messages change
    kNothing,
};

struct FrameRule {
    Reach reach = Reach::kAnything;
    const char* property = "";
    const char* why = "";
    bool moves = false;  // of kAnything: it must make the node leave its state
};

// Whether the node stood still a moment ago, so that joins sent meanwhile are still to come. How
// long it takes for a pause depends on timers of its own, so some are in doubt.
enum class Pause : std::uint8_t { kNone, kDoubtful, kCertain };

// The node that receives the frame.
struct Receiver {
    NodeId self{};
    const totem::Snapshot* snapshot = nullptr;
    NodeMask members = 0;     // of its last regular configuration
    bool originated = false;  // it has sent the first token of the ring that it forms or is in
    Pause pause = Pause::kNone;
};

// The rule for a frame that was not damaged on its way. What does not decode is M15.
[[nodiscard]] FrameRule rule_for(const Receiver& receiver, totem::Bytes frame);

// The part of a state that a frame of this reach must leave alone, except for kNothing: then it is
// the whole, Machine::state_hash().
[[nodiscard]] std::uint64_t protected_hash(Reach reach, const totem::Snapshot& node);

}  // namespace sim
