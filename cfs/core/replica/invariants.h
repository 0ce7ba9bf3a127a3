// Lets a part of the replica state its invariants as a table. step_invariants.h evaluates them.
#pragma once

#include "totem/core/invariant_table.h"

namespace cfs::replication {

using totem::first_broken;

}  // namespace cfs::replication
