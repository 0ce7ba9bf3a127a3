// What a crash does to a node's disks.
#pragma once

#include <cstdint>
#include <string_view>

namespace sim {

// What a crash leaves of a node's ring id file, and of what its daemon notes in memory that
// outlives it.
enum class DiskFate : std::uint8_t {
    kKept,        // the process died, the machine did not: both are there
    kPowerCut,    // the machine was off: the file alone
    kLost,        // likewise, and no file
    kRestored,    // the machine was not off, but the file is an earlier state of it
    kRolledBack,  // the machine was off, and the file is an earlier state of it
    kCloned,      // another node's
    kFlipped,     // the machine was off, and a bit of the number is another one
    kStranger,    // that of a machine which was a cluster of its own
};
inline constexpr std::string_view kDiskFateNames =
    "kept, power-cut, lost, restored, rolled-back, cloned, flipped, stranger";
// Those that a crash draws; the others are drawn apart from them.
inline constexpr std::uint32_t kDrawnDiskFates = 6;
// Neither the file nor the memory tells any more which ring numbers were used.
[[nodiscard]] constexpr bool forgets_numbers(DiskFate fate) noexcept {
    return fate == DiskFate::kLost || fate == DiskFate::kRolledBack || fate == DiskFate::kCloned ||
           fate == DiskFate::kStranger;
}

}  // namespace sim
