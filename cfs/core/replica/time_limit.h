// TimeLimit: how long a call has waited for the ring. Waiting for disks does not count.
#pragma once

#include <chrono>
#include <optional>

#include "cfs/core/replica/context.h"

namespace cfs::replication {

class TimeLimit {
  public:
    TimeLimit() = default;
    explicit TimeLimit(Instant since) : from_(since) {}

    // Once in each step. `for_disks`: only disks hold the call up from now on.
    void follow(Instant now, bool for_disks) {
        from_ += now - paused_at_.value_or(now);
        paused_at_ = for_disks ? std::optional(now) : std::nullopt;
    }
    // If it is not over yet, the replica wakes when it will be.
    [[nodiscard]] bool is_over(Context& context, std::chrono::milliseconds limit) const {
        return !paused_at_ && !context.before(from_ + limit);
    }

  private:
    Instant from_;
    std::optional<Instant> paused_at_;
};

}  // namespace cfs::replication
