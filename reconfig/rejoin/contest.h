// Which of two rings gives up its file, where an edit of votes lets both have quorum.
//
// Each verdict depends only on the two standings, so both rings reach the same one, and they do not
// swap their files.
#pragma once

#include "reconfig/rejoin/standing.h"

namespace reconfig::rejoin {

// Whether the ring of `own` takes the file of `theirs`, so that they can merge.
[[nodiscard]] bool loses_contest(const Standing& own, const Standing& theirs);

// Whether `theirs` lists the ring of `own`, and has put other votes in force since that ring's
// confirmed file.
[[nodiscard]] bool has_later_votes(const Standing& theirs, const Standing& own);

// Whether `own` is a majority alone that has returned, and `theirs` has taken its votes away. A
// command that ends this must drop the files of `own` too.
[[nodiscard]] bool was_replaced(const Standing& own, const Standing& theirs);

}  // namespace reconfig::rejoin
