#include "sim/node/ring_id_file.h"

#include <algorithm>
#include <utility>

#include "sim/model/random.h"

namespace sim {

// The number that a machine's clock would show for the milliseconds since 1970. Machines of this
// world are back a millisecond after their power was cut, not a minute: so each of its microseconds
// counts for 64 ms of theirs.
std::uint64_t RingIdFile::wall_clock(Instant now) const {
    constexpr std::uint64_t kAtTheStart = 1ULL << 40U;
    constexpr std::uint64_t kPace = 64;
    const auto since =
        static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::microseconds{1});
    return kAtTheStart + since * kPace - std::min(clock_back_ * kPace, kAtTheStart);
}

// A node that has lost a write, and whose clock is behind its last ring, cannot know that ring's
// number. Only `hostile-disk` combines the two: elsewhere the write has then reached the disk.
std::uint64_t RingIdFile::load(Instant now) {
    if (const std::uint64_t used = std::exchange(used_unstored_, 0);
        used > wall_clock(now) && world_.options.profile != "hostile-disk") {
        disk_.write(used);
    }
    return memo_.begin(disk_.stored(), wall_clock(now));
}

void RingIdFile::note_used(std::uint64_t ring_seq) { memo_.used = std::max(memo_.used, ring_seq); }

void RingIdFile::begin_write(const Where& where, std::uint64_t ring_seq) {
    memo_.asked = ring_seq;
    world_.recorder.tell_checkers(RingIdAsked{where, ring_seq});
    if (!writing_.empty()) {
        world_.recorder.cover(Feature::kOverlappingWrites);
    }
    // Writes of one file follow each other.
    const std::uint64_t h = draw(world_.options.seed, Purpose::kDisk,
                                 (std::uint64_t{where.node} << 32U) | where.life, ++writes_);
    free_at_ = std::max({free_at_, where.at, stalled_until_}) +
               sample({latency_ / 2, latency_ / 10, Tail::kExponential}, h);
    writing_.push_back(ring_seq);
    plan_end({free_at_, where.node, where.life}, ring_seq);
}

bool RingIdFile::writing(std::uint64_t ring_seq) const {
    return std::ranges::find(writing_, ring_seq) != writing_.end();
}

void RingIdFile::plan_end(const Where& where, std::uint64_t ring_seq) {
    world_.queue.push({.at = where.at,
                       .kind = EventKind::kPersisted,
                       .node = static_cast<std::uint8_t>(where.node),
                       .life = where.life,
                       .a = static_cast<std::uint32_t>(ring_seq),
                       .b = static_cast<std::uint32_t>(ring_seq >> 32U)});
}

void RingIdFile::end_write(std::uint64_t ring_seq) {
    writing_.erase(std::ranges::find(writing_, ring_seq));
    disk_.write(ring_seq);
    memo_.durable = ring_seq;
}

void RingIdFile::close(Instant now) {
    for (const std::uint64_t ring_seq : writing_) {
        disk_.write(ring_seq);
    }
    writing_.clear();
    free_at_ = now;
}

void RingIdFile::crash(const Where& where, DiskFate fate, const RingIdFile& other) {
    const std::uint64_t h = draw(world_.options.seed, Purpose::kDisk, where.node, where.life);
    if (!writing_.empty() && chance(mix(h), 500)) {
        disk_.write(writing_.front());
    }
    writing_.clear();
    free_at_ = where.at;
    if (fate != DiskFate::kKept && fate != DiskFate::kRestored && memo_.used > disk_.stored()) {
        used_unstored_ = memo_.used;
    }
    disk_.crash(fate, other.disk_, h);
    if (fate != DiskFate::kKept && fate != DiskFate::kRestored) {
        memo_ = {};
    }
}

void RingIdFile::heal(const Where& where) {
    latency_ = kLatency;
    free_at_ = where.at;
    for (const std::uint64_t ring_seq : writing_) {
        plan_end({where.at + kLatency, where.node, where.life}, ring_seq);
    }
}

}  // namespace sim
