// Reads what health needs from the journals of `pvecm add` (pvecm/membership/join_journal.h) and of
// `pvecm config apply -offline` (pvecm/offline/journal.h).
#pragma once

#include "health/facts.h"
#include "totemctl/health/sources.h"

namespace totemctl::health {

// Fills `unfinished_join`, `guests_backup`, `unfinished_apply`, `unfinished_rename`, `move`,
// `stored_name` and `former_name` of facts.host, after the rest of `facts` is known.
void read_unfinished_join(const Sources& sources, ::health::Facts& facts);

}  // namespace totemctl::health
