// The explorer's quorum device: the ring that it votes for, and the properties of a cluster that
// has or had one.
#pragma once

#include "tests/reconfig/explorer/moves.h"

namespace reconfig::rejoin::explorer {

// The file `next` that the move writes, with its device and its marks.
[[nodiscard]] File with_device_part(const Situation& now, const Move& move, File next);
// The nodes that get the vote. They are members of one ring.
[[nodiscard]] Mask choice_of_device(const Situation& now);

// Those of `side` since whose last ring with a member of `node`'s that member has kept quorum.
[[nodiscard]] Mask outlasted_of(const Situation& now, unsigned node, Mask side);
// Whether `node` keeps its file against that of `other` for good. It then stores that decision.
[[nodiscard]] bool may_refuse(const Situation& now, unsigned node, unsigned other);
// Whether the ring of `node` may take the file of `other`, although the device gives it a majority.
[[nodiscard]] bool may_yield(const Situation& now, unsigned node, unsigned other);

// Whether `file` goes back to one that the device's vote has confirmed, and that `other` lacks.
// Both sides then have confirmed files, so neither can tell that the other has missed an edit.
[[nodiscard]] bool is_twin_of(const Cores& cores, FileNo one, FileNo rival);

// These return the property that is broken once the nodes have come to rest; null if none.
[[nodiscard]] const char* wrong_side(const Situation& now);
// `removed` are the nodes that take themselves for removed.
[[nodiscard]] const char* harm_to_working_ring(const Situation& before, const Move& move,
                                               const Situation& now, Mask removed, Mask left_out);

}  // namespace reconfig::rejoin::explorer
