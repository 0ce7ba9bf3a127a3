// What the administrator's manual promises to writers of /etc/pve while certain faults hit a
// cluster that was healthy before.
//
// The times are those of docs/admin/failover.md, networks.md, filesystem.md and cfsd.md. None is
// taken from the cores, which are under test.
#pragma once

#include <optional>

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// Whether fast exclusion, if it is on, applies to a node that falls silent.
enum class Exclusion : bool { kAsConfigured, kByTimers };

// What writers may notice when faults begin or end.
struct Transition {
    // The longest time for which a write on a served node waits. Absent: nothing is promised until
    // the transition is over.
    std::optional<Duration> pause;
    Duration lasts{};
    bool keeps_ring = false;
    bool token_may_expire = false;  // then the same members form the ring again
};

struct Promise {
    NodeMask served = 0;    // these nodes stay members, and acknowledge every write
    NodeMask refusing = 0;  // these run without quorum
    Duration notice{};      // they are read-only after so long
    int slowdown = 1;       // writes may take so many times as long as usual
    Transition begin;
    Transition end;
};

// Whether the cluster is of a kind that promise_for() knows.
[[nodiscard]] bool has_promises(const Options& options);
// For the faults that last now, in the order in which they began. Its transitions are those of the
// last one. Without a promise, no node is served.
[[nodiscard]] Promise promise_for(const Options& options, const Schedule& faults,
                                  Exclusion exclusion = Exclusion::kAsConfigured);

// A bound for the median time of a write in a healthy cluster.
[[nodiscard]] Duration usual_write(const Options& options);
// After so long, both ends of a path report this fault of one network.
[[nodiscard]] Duration report_bound(const Options& options, const Fault& fault);
// After so long a cluster has recovered from any faults.
[[nodiscard]] Duration recovery_bound(const Options& options);

}  // namespace sim
