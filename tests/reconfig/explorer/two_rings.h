// The explorer's properties of two rings that can both have quorum, since their votes differ.
#pragma once

#include "tests/reconfig/explorer/situation.h"

namespace reconfig::rejoin::explorer {

// Whether the file of `node` has other votes than the last one that was no draft, for the same
// nodes.
[[nodiscard]] bool edits_only_votes(const Situation& now, unsigned node);
// Whether `node` has changed the votes without a majority, beside the majority of `other`.
[[nodiscard]] bool may_be_overruled(const Situation& now, unsigned node, unsigned other);
// Whether two sealed rings hear and list each other, and both have quorum without an excuse.
[[nodiscard]] bool has_two_quorate_rings(const Situation& now);
// Whether `other` runs the edit that `node` has had and lost, and a majority has thus had it.
[[nodiscard]] bool is_repeated_edit(const Situation& now, unsigned node, unsigned other);

// Whether one member of the node's ring is a majority alone. A keeper counts only without members.
[[nodiscard]] bool rests_on_one_node(const Situation& now, unsigned node);
// Whether such a ring has done so since the node's start, and can reach a node that lists it, and
// has a higher version with other votes. Returns those nodes.
[[nodiscard]] Mask replacers_of(const Situation& now, unsigned node);

}  // namespace reconfig::rejoin::explorer
