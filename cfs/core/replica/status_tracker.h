// StatusTracker: why the replica is read-only, which nodes it waits for, and since when.
#pragma once

#include <optional>
#include <vector>

#include "cfs/core/replica/catch_up.h"
#include "cfs/core/replica/disk_waits.h"
#include "cfs/core/replica/exchange.h"
#include "cfs/core/replica/proposer.h"
#include "cfs/core/replica/write_hold.h"

namespace cfs::replication {

class StatusTracker {
  public:
    struct Sources {
        const Group* group;
        const Exchange* exchange;
        const Proposer* proposer;
        const CatchUp* catch_up;
        const Storage* storage;
        const CurrentEpoch* epoch;
        const AutomaticOverride* automatic;
        const WriteHold* hold;
        const DiskWatch* disks;
        const DiskWaits* waits;
    };
    StatusTracker(Context& context, Sources sources) : context_(&context), from_(sources) {}

    // `own`: the replica's reason that has nothing to do with the group, or kNone.
    [[nodiscard]] Obstacle obstacle(Obstacle own);
    // `until`: when the replica's own reason is checked again.
    void update(Obstacle obstacle, std::optional<Instant> until);
    [[nodiscard]] const Status& status() const noexcept { return status_; }
    // See Status::in_sync.
    [[nodiscard]] bool in_sync() const;

  private:
    void add_formats(Status& next) const;
    [[nodiscard]] bool catches_up_in_exchange() const;
    [[nodiscard]] bool has_state_of(const Epoch& epoch) const;
    [[nodiscard]] Obstacle group_obstacle() const;
    [[nodiscard]] Obstacle exchange_obstacle() const;
    [[nodiscard]] Obstacle election_obstacle() const;
    [[nodiscard]] Obstacle epoch_obstacle(const Epoch& epoch) const;
    [[nodiscard]] Obstacle once_votes_have_spread(Obstacle obstacle) const;
    [[nodiscard]] std::vector<NodeId> waiting_for(Obstacle obstacle) const;
    [[nodiscard]] std::vector<NodeId> awaited_in_exchange() const;

    Context* context_;
    Sources from_;
    Status status_;
    std::optional<Instant> exchanging_since_;
    bool was_writable_ = false;  // when the exchange began
};

}  // namespace cfs::replication
