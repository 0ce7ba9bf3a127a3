// What votequorum will decide after a change. The change is played on votequorum's own Ballot, so
// the planner has no quorum rules of its own.
#pragma once

#include "reconfig/change/rules.h"

namespace reconfig::change {

enum class Forecast : std::uint8_t {
    kQuorate,
    kTooFewVotes,
    kWaitsForAll,  // the votes suffice, but quorum was lost on the way and needs the absent nodes
};

// The members have quorum under `from` and reload to `to`, which ends an override. Then `joining`
// starts.
[[nodiscard]] Forecast forecast(const Layout& from, const Layout& to, const Observation& seen,
                                NodeId joining = kNoNode);
// Whether the members keep quorum under `layout` without an override.
[[nodiscard]] bool has_quorum(const Layout& layout, const Observation& seen);
// Whether lowering the expected votes gives quorum to the members and `joining`.
[[nodiscard]] bool can_override(const Layout& layout, const Observation& seen, NodeId joining);

}  // namespace reconfig::change
