// The profile migration: totemd replaces corosync node by node, while a listed node is off.
//
// The links of a node that starts may come up late, so it can miss the joins of a member.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// Both do nothing in other profiles.
void set_migration_options(Options& options);
void draw_migration(const Options& options, Schedule& schedule);

}  // namespace sim
