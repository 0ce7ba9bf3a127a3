// Which expected votes outlast a reload of the configuration.
#pragma once

#include "votequorum/core/ballot.h"

namespace votequorum {

// Whether those of `ballot` stay in force when it gets the options `next`. Lowered ones do if the
// reload leaves the votes alone. An override also does if only absent nodes get other votes, and
// the members still need it.
[[nodiscard]] bool keeps_expected_votes(const Ballot& ballot, const Options& next);

}  // namespace votequorum
