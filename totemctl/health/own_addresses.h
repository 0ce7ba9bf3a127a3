// Checks that this host still has the addresses that totemd uses, and routes to the other nodes.
#pragma once

#include "health/facts.h"

namespace totemctl::health {

// Completes the interface events in facts.present and fills in the routes and interfaces of
// facts.host, from facts.host.running.
void check_own_addresses(::health::Facts& facts);

}  // namespace totemctl::health
