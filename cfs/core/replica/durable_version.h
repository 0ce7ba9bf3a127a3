// DurableVersion: the version of the tree up to which a replica quorum has stored the changes.
//
// Readers see a change before that. What leaves the replica for good must wait for it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "cfs/core/replica/epoch.h"

namespace cfs::replication {

class DurableVersion {
  public:
    // While the replica is in sync. `version` is that of its tree.
    void follow(const Epoch& epoch, std::uint64_t version) {
        // One mark at a time: under steady writes the latest operation is never durable.
        pass_mark(epoch);
        // A loser promises before it has the parent. Its report of an operation proves that it has.
        const std::uint64_t first = epoch.proposal().yielding.empty() ? 0 : 1;
        mark_ = mark_.value_or(Mark{std::max(epoch.applied(), first), version});
        pass_mark(epoch);
    }
    void end_epoch() { *this = {}; }

    [[nodiscard]] std::uint64_t value() const noexcept { return value_; }

  private:
    struct Mark {
        std::uint64_t turn = 0;
        std::uint64_t version = 0;
    };

    void pass_mark(const Epoch& epoch) {
        if (mark_ && mark_->turn <= epoch.turns().durable()) {
            value_ = mark_->version;
            mark_.reset();
        }
    }

    std::optional<Mark> mark_;
    std::uint64_t value_ = 0;
};

}  // namespace cfs::replication
