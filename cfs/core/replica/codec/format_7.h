// What format 7 packs into fields that were made for something else, so that still older releases
// can read it. It serves only members and records of releases up to 0.4.0.
//
// Source: docs/reference/replication-formats.md.
#pragma once

#include <vector>

#include "cfs/core/replica/messages.h"
#include "cfs/core/tree/fields.h"

namespace cfs::wire {

// A lineage's change count follows the voters of its regular quorum, as ten 32-bit words in voters
// with node id 0, which never count.
[[nodiscard]] Voting with_change_count(Voting quorum, const ChangeCount& changes);
[[nodiscard]] ChangeCount take_change_count(std::vector<Voter>& voters);

void write_format_7(FieldWriter& out, const Hello& value);
void read_format_7(FieldReader& in, Hello& value);

}  // namespace cfs::wire
