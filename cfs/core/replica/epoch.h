// The epoch that was proposed in the current exchange round, and how far this replica is in it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/messages.h"
#include "cfs/core/replica/replica_turns.h"

namespace cfs::replication {

struct Epoch {
    Propose proposal;
    NodeId proposer = totem::kNoNode;
    EpochTerms terms;
    EpochName origin{};
    Turns turns;
    std::vector<NodeId> newcomers;  // among the synced members
    bool open = false;
    bool following = false;  // the state is the parent with the operations up to `applied`
    bool yields = false;     // this replica's history has lost against the parent
    // Log indexes: applied here, handed to the store, stored.
    std::uint64_t applied = 0, given = 0, stored = 0;
    // The first log index at which the state has an operation of this epoch; 0: none yet.
    std::uint64_t renewed = 0;
    bool renewal_asked = false;
    bool promise_wanted = false, promise_given = false, promise_stored = false;
    Instant active;  // when it last came nearer to opening
    Resend promised, progress;
    Progress last_progress;  // as it was sent
    // Since when there is progress that was not sent, and some that another node may wait for.
    std::optional<Instant> news_since, awaited_since;
    std::uint64_t last_of_other_nodes = 0;  // the log index of their last operation
};

// The parts of a replica share it. It is absent until a proposal is delivered.
using CurrentEpoch = std::optional<Epoch>;

}  // namespace cfs::replication
