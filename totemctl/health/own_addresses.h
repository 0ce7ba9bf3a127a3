// Checks that this host still has the addresses that totemd uses. libknet does not notice when one
// is gone, or its interface is down.
#pragma once

#include "health/facts.h"

namespace totemctl::health {

// Completes the interface events in facts.present, from facts.host.running.
void check_own_addresses(totem::diagnosis::Facts& facts);

}  // namespace totemctl::health
