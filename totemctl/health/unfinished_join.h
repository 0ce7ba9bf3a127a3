// Reads what health needs from the journal of `pvecm add` (pvecm/membership/join_journal.h).
#pragma once

#include "health/facts.h"
#include "totemctl/health/sources.h"

namespace totemctl::health {

// Fills `unfinished_join` and `guests_backup` of facts.host, after the rest of `facts` is known.
void read_unfinished_join(const Sources& sources, ::health::Facts& facts);

}  // namespace totemctl::health
