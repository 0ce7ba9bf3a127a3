// Reads the notes that quorate-move keeps on this host until it has finished (packaging/move).
#pragma once

#include "health/host_facts.h"

namespace totemctl::health {

[[nodiscard]] ::health::MoveFacts read_unfinished_move();

}  // namespace totemctl::health
