// What has become of each pmxcfs beside a replica quorum of cfsd.
#pragma once

#include <cstdint>
#include <map>

#include "totem/core/types.h"

namespace cfs {

enum class PmxcfsState : std::uint8_t {
    kDenied,   // its totemd gives it no quorum
    kStopped,  // its ring daemon was told to stop
    kQuorate,  // neither is possible, so it can write
};

// A pmxcfs that has only just appeared has no entry yet.
using PmxcfsStates = std::map<totem::NodeId, PmxcfsState>;

}  // namespace cfs
