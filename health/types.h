// The types of the ring that this module uses throughout.
#pragma once

#include "totem/core/types.h"

namespace health {

using totem::Duration;
using totem::Instant;
using totem::kNoNode;
using totem::NodeId;

}  // namespace health
