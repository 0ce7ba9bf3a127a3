// DiskWatch: for how long a replica quorum of disks has lacked an operation, and whose disks those
// are.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/replica_turns.h"

namespace cfs::replication {

class DiskWatch {
  public:
    explicit DiskWatch(Context& context) : context_(&context) {}

    // After each step in an open epoch with quorum.
    void follow(const Turns& turns) {
        // One mark at a time: under steady writes the latest operation is never on the disks.
        if (!mark_ || mark_->turn <= turns.on_disks()) {
            mark_ = turns.on_disks() < turns.ordered()
                        ? std::optional(Mark{turns.ordered(), context_->now()})
                        : std::nullopt;
        }
        if (mark_ && !context_->before(mark_->since + kSlow + context_->round_trip())) {
            slow_ = turns.showing_unsynced(mark_->turn);
            named_until_ = context_->now() + kNamedFor;
        } else if (!slow_.empty() && !context_->before(named_until_)) {
            slow_.clear();
        }
    }
    // After any other step, and with the end of an epoch.
    void reset() {
        mark_.reset();
        slow_.clear();
    }

    [[nodiscard]] Instant behind_since() const { return mark_ ? mark_->since : context_->now(); }
    // As Status::slow_disks.
    [[nodiscard]] const std::vector<NodeId>& slow() const noexcept { return slow_; }

  private:
    static constexpr std::chrono::milliseconds kSlow{500};
    // A slow disk catches up now and then.
    static constexpr std::chrono::seconds kNamedFor{10};

    struct Mark {
        std::uint64_t turn = 0;
        Instant since;
    };

    Context* context_;
    std::optional<Mark> mark_;
    std::vector<NodeId> slow_;
    Instant named_until_{};
};

}  // namespace cfs::replication
