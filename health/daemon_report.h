// What totemd reports about itself besides its records. The keys are filled with those of
// journal.h; release 0.2.0 has none of them.
#pragma once

#include <string_view>

namespace totem::diagnosis {

// Why votes that suffice give no quorum: one of the following words, or "none".
inline constexpr std::string_view kQuorumWaitKey = "stats.diagnosis.quorum_wait";
inline constexpr std::string_view kWaitsForAll = "all";
inline constexpr std::string_view kSuspended = "suspended";

}  // namespace totem::diagnosis
