// RingIdFile: how a simulated daemon stores its ring numbers.
//
// It holds the file, the writes that are under way, and the note in memory that outlives a daemon
// but not a power cut. Each write ends with a kPersisted event.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "sim/node/disk.h"
#include "sim/node/surroundings.h"
#include "totem/core/used_numbers.h"

namespace sim {

class RingIdFile {
  public:
    explicit RingIdFile(const Surroundings& world) : world_(world) {}

    // The ring number with which a daemon starts.
    [[nodiscard]] std::uint64_t load(Instant now);
    void note_used(std::uint64_t ring_seq);

    void begin_write(const Where& where, std::uint64_t ring_seq);
    [[nodiscard]] bool writing(std::uint64_t ring_seq) const;
    // Queues the write's kPersisted event once more, for `where.at`.
    void plan_end(const Where& where, std::uint64_t ring_seq);
    void end_write(std::uint64_t ring_seq);

    // The daemon stops in order: every write is still done.
    void close(Instant now);
    // The oldest write is done or not. `other` is the file that a clone is made from.
    void crash(const Where& where, DiskFate fate, const RingIdFile& other);
    // The disk is fast again, also for the writes under way.
    void heal(const Where& where);

    void set_latency(Duration latency) { latency_ = latency; }
    void stall_until(Instant end) { stalled_until_ = end; }
    void set_wall_clock_back(std::uint32_t ms) { clock_back_ += std::uint64_t{ms} * 1000; }

  private:
    static constexpr std::chrono::milliseconds kLatency{1};

    [[nodiscard]] std::uint64_t wall_clock(Instant now) const;

    Surroundings world_;
    Disk disk_;
    totem::UsedNumbers memo_;
    std::uint64_t used_unstored_ = 0;  // the last ring number at a power cut, if above the file
    std::uint64_t clock_back_ = 0;     // of the wall clock, in its own units
    Duration latency_ = kLatency;
    std::uint64_t writes_ = 0;
    Instant free_at_{};
    Instant stalled_until_{};
    std::vector<std::uint64_t> writing_;  // not yet on the disk
};

}  // namespace sim
