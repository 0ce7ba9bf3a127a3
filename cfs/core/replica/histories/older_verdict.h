// How release 0.4.0 chooses between sides. It applies only beside a member of that release, since
// all members must expect the same proposer.
//
// Source: docs/internals/histories.md, "Older releases".
#pragma once

#include <set>
#include <vector>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/histories/sides.h"

namespace cfs::replication {

// What a Hello in format 7 claims for this verdict.
class OlderClaims {
  public:
    void status_changed(const Status& status, const Context& context);

    // Now, or a moment ago.
    [[nodiscard]] bool was_writable(Instant now) const { return now < writable_until_; }
    // Since its start, this replica has shared an epoch with a member that has now returned.
    [[nodiscard]] bool has_stayed(const std::set<NodeId>& members) const;

  private:
    Instant writable_until_{};
    std::vector<NodeId> last_synced_;  // when it was last writable
    std::set<NodeId> ever_synced_;
};

// A running majority, or the only writable side if that has the most changes. Null if there is
// none.
[[nodiscard]] const Contender* older_favourite(const std::vector<Contender>& sides,
                                               const Reports& reports, const Circumstances& given);

}  // namespace cfs::replication
