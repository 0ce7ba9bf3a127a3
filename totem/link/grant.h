// Grant: a member's promise not to go on without this node before a certain time (leases.h).
#pragma once

#include "totem/core/types.h"

namespace totem::link {

struct Grant {
    NodeId grantor = kNoNode;
    Instant until{};  // on this node's clock
};

}  // namespace totem::link
