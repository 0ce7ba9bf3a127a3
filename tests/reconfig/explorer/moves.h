// The faults and the administrator's actions from which the explorer makes its stories.
#pragma once

#include <string>
#include <vector>

#include "tests/reconfig/explorer/situation.h"

namespace reconfig::rejoin::explorer {

struct Move {
    enum class Kind : std::uint8_t {
        kCut,
        kStop,
        kStart,
        kBootLate,  // the node runs for almost 30 s before it hears anybody
        kImage,
        kLoseDevice,  // all nodes but `others` reach it from now on
        // From here on, an administrator changes something.
        kOverride,
        kEdit,
        kEditByHand,
        kCopy,
        kApply,
        kLeave,
        kEmpty,
        kSleep,
        kWake,
        kRetire,       // a member passes its votes on, is removed, and leaves
        kRestore,      // the whole image
        kRestoreFile,  // only the image's /etc/corosync
        kNewDisk,      // the same, on an empty disk
        kJoin,         // a new machine is added, and starts
        kRemoveDevice,
        kRemoveDeviceAndDie,  // the power fails before totemd has loaded the file
        kRepeatEdit,          // by hand, with the text that a fetch has replaced on `others`
    };
    enum class Change : std::uint8_t { kOptions, kVotes, kListing, kEqualVotes, kDevice };
    Kind kind{};
    std::uint8_t node = 0;
    Mask others = 0;  // cut off, added or removed, or the source of the copy
    Change change{};
};
[[nodiscard]] std::string text(const Move& move);

// For one story.
struct Bounds {
    unsigned edits = 0;
    unsigned moves = 0;     // not counting the commands that end a story
    unsigned nights = 0;    // how often a node may sleep or wake
    bool restores = false;  // one node may return to an earlier state, once
};

[[nodiscard]] std::vector<Move> moves_in(const Situation& now, const Bounds& bounds);

// The file that an edit writes.
[[nodiscard]] File edited_by(const Situation& now, const Move& move);
// The next file on the way to one in which `asleep` sleep, as pvecm makes it: one vote moves at a
// time. It is `file` itself at the end.
[[nodiscard]] File next_sleep_step(const Site& site, const File& file, Mask asleep);

}  // namespace reconfig::rejoin::explorer
