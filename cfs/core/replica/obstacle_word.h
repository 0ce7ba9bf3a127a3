// The stable names of the read-only reasons, as in /etc/pve/.status and `pvecm status -json`.
#pragma once

#include <array>

#include "cfs/core/replica/replica.h"

namespace cfs {

[[nodiscard]] inline const char* word_of(Obstacle obstacle) {
    static constexpr std::array<const char*, 21> kWords{
        "none",        "starting",     "no-quorum", "foreign",      "exchange", "stalled",
        "founding",    "insufficient", "behind",    "conflict",     "voting",   "earlier-votes",
        "unlisted",    "newer",        "disk-full", "store-failed", "stopped",  "empty-replica",
        "device-half", "damaged",      "older"};
    static_assert(kWords.size() == static_cast<std::size_t>(Obstacle::kOlder) + 1);
    return kWords[static_cast<std::size_t>(obstacle)];
}

}  // namespace cfs
