#include "cfs/core/replica/disk_watch.h"

#include <algorithm>
#include <chrono>

#include "cfs/core/backlog/disk_wait.h"

namespace cfs::replication {

namespace {

constexpr std::chrono::milliseconds kDiskIsSlow{500};
// A slow disk catches up now and then.
constexpr std::chrono::seconds kDiskIsNamedFor{10};

}  // namespace

void DiskWatch::follow(const Turns& turns) {
    follow_half(turns);
    const std::uint64_t enough = half_is_enough() ? turns.on_half() : turns.on_disks();
    // One mark at a time: under steady writes the latest operation is never on the disks.
    if (!mark_ || mark_->turn <= enough) {
        mark_ = enough < turns.ordered() ? std::optional(Mark{turns.ordered(), context_->now()})
                                         : std::nullopt;
    }
    const bool slow = mark_ && !context_->before(blamed_from(mark_->since) + kDiskIsSlow +
                                                 context_->round_trip());
    if (half_is_enough()) {
        slow_.nodes.clear();  // no write waits for those any more
    }
    name(slow_, turns, slow ? mark_->turn : 0);
    const bool left_out = half_is_enough() && !context_->before(blamed_from(half_ahead_since_));
    name(left_out_, turns, left_out ? half_ahead_ : 0);
}

Instant DiskWatch::blamed_from(Instant since) const {
    const bool held = truncated_at_ && since < *truncated_at_ + kRefillWaitMax;
    return held ? since + kRefillWaitMax : since;
}

void DiskWatch::follow_half(const Turns& turns) {
    const std::uint64_t known = on_half_.empty() ? half_ahead_ : on_half_.back().turn;
    if (turns.on_half() > std::max(known, turns.on_disks())) {
        on_half_.push_back({turns.on_half(), context_->now()});
    }
    const auto young = std::ranges::find_if(on_half_, [&](const Mark& mark) {
        return mark.turn > turns.on_disks() && context_->before(mark.since + kDiskIsSlow);
    });
    half_ahead_since_ = half_is_enough() ? half_ahead_since_ : context_->now();
    half_ahead_ = young == on_half_.begin() ? half_ahead_ : std::prev(young)->turn;
    half_ahead_ = half_ahead_ > turns.on_disks() ? half_ahead_ : 0;
    on_half_.erase(on_half_.begin(), young);
}

void DiskWatch::name(Named& named, const Turns& turns, std::uint64_t turn) {
    if (turn != 0) {
        named = {turns.showing_unsynced(turn), context_->now() + kDiskIsNamedFor};
    } else if (!named.nodes.empty() && !context_->before(named.until)) {
        named.nodes.clear();
    }
}

void DiskWatch::reset() {
    mark_.reset();
    on_half_.clear();
    half_ahead_ = 0;
    slow_.nodes.clear();
    left_out_.nodes.clear();
}

}  // namespace cfs::replication
