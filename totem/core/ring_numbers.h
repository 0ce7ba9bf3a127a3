// The ring numbers that this node has used, heard of, and made durable.
//
// A ring number must never be used twice by a representative, not even over a crash (properties.md
// M1, M2). The file therefore holds an upper bound that is raised ahead of need, so that a commit
// normally waits for nothing. A slow disk is waited for only briefly: until it has the bound, the
// note in /run covers a restart, and the wall clock a boot. Where a new life starts is decided in
// used_numbers.h, and explained in docs/internals/protocol.md, "Start, and ring numbers".
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "totem/core/check.h"
#include "totem/core/hash.h"
#include "totem/core/types.h"

namespace totem {

class RingNumbers {
  public:
    // No life begins above it: no cluster lives to reach it, and a node without its file starts far
    // below it (milliseconds of the wall clock). In a file a higher one is damaged, or somebody has
    // forged a frame: to start over is to be rid of it.
    static constexpr std::uint64_t kLargest = std::uint64_t{1} << 47U;
    // In a frame a higher one is damaged or forged as well, unless rings have come as far. More
    // than any node may begin with, so that rings go on forming above whatever a frame could name.
    static constexpr std::uint64_t kHeeded = kLargest / 2 * 3;
    // How far ahead of the highest known number the durable bound is put.
    static constexpr std::uint64_t kReserve = 1024;
    // A new ring's number is this much above the highest known one (totem.md 4.3).
    static constexpr std::uint64_t kStep = 4;
    // After this long, a bound that the disk has not confirmed is used all the same.
    static constexpr std::chrono::milliseconds kDiskWait{50};

    // Where a life begins that has only its file, with the number `stored` (0: none), and the wall
    // clock: not below either. In steps of kStep no earlier life can have reached the clock's
    // milliseconds. Of a number above kLargest all but the high bits is taken for what it was.
    [[nodiscard]] static constexpr std::uint64_t start_over(std::uint64_t stored,
                                                            std::uint64_t clock_ms) noexcept {
        constexpr std::uint64_t kRoomLeft = kLargest / 2;
        const std::uint64_t used = plausible(stored) ? stored : stored % kRoomLeft;
        return std::max(used, std::min(clock_ms, kRoomLeft));
    }

    // `stored` is not above kLargest.
    void start(std::uint64_t stored) {
        TOTEM_CHECK(stored <= kLargest);
        usable_ = stored;
        requested_ = usable_;
        own_ = usable_ + 1;
        highest_ = own_;
    }
    // A number that a file may hold.
    [[nodiscard]] static constexpr bool plausible(std::uint64_t seq) noexcept {
        return seq <= kLargest;
    }
    // The highest number that a frame may name. Always more than what others let a frame raise
    // theirs to, so that nobody can be led to a number that the others refuse.
    [[nodiscard]] std::uint64_t limit() const noexcept { return believed() + kReserve; }
    // Another node told of `seq`.
    void hear(std::uint64_t seq) { highest_ = std::max(highest_, std::min(seq, believed())); }
    // This node enters the forming of ring number `seq`.
    void enter(std::uint64_t seq) {
        own_ = seq;
        highest_ = std::max(highest_, seq);
    }
    void persisted(std::uint64_t bound) {
        usable_ = std::max(usable_, bound);
        if (usable_ >= requested_) {
            wait_ends_.reset();
        }
    }
    // Absent while no bound is waited for.
    [[nodiscard]] std::optional<Instant> wait_ends() const noexcept { return wait_ends_; }
    void stop_waiting() { persisted(requested_); }

    // The bound to store now, when the reserve is half used.
    [[nodiscard]] std::optional<std::uint64_t> bound_wanted(Instant now) {
        if (highest_ + kReserve / 2 <= requested_) {
            return std::nullopt;
        }
        requested_ = highest_ + kReserve;
        wait_ends_ = wait_ends_.value_or(now + kDiskWait);
        return requested_;
    }

    [[nodiscard]] std::uint64_t own() const noexcept { return own_; }
    [[nodiscard]] std::uint64_t next() const noexcept { return highest_ + kStep; }
    [[nodiscard]] bool usable(std::uint64_t seq) const noexcept { return seq <= usable_; }
    [[nodiscard]] std::uint64_t usable_bound() const noexcept { return usable_; }

    void hash(Hasher& hasher) const {
        hasher.add(own_);
        hasher.add(highest_);
        hasher.add(usable_);
        hasher.add(requested_);
        hasher.add(wait_ends_);
    }

  private:
    // What a frame can raise the next ring's number to: only rings that form lead further.
    [[nodiscard]] std::uint64_t believed() const noexcept {
        return std::max(kHeeded, own_ + kReserve);
    }

    std::uint64_t own_ = 0;
    std::uint64_t highest_ = 0;
    std::uint64_t usable_ = 0;  // the bound that is stored, or was waited for long enough
    std::uint64_t requested_ = 0;
    std::optional<Instant> wait_ends_;
};

}  // namespace totem
