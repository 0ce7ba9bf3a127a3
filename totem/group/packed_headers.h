// Tells the headers of a packed frame from its content, so that a rider shortens only the headers.
#pragma once

#include "totem/link/rider_codec.h"

namespace totem::group {

// The frame's head and lengths, and the header of each cpg message that begins in it. Everything
// else counts as content. `frame` has at most link::kRiderBytesMax.
[[nodiscard]] link::HeaderBytes packed_headers(Bytes frame);

}  // namespace totem::group
