// What changes for each guest because the cluster's jobs, pools, permissions and HA replace the
// node's.
#pragma once

#include <vector>

#include "pvecm/guests/guest.h"

namespace pvecm::guests {

// Such as "guests 100, 101 lose the backup job 'nightly' (21:00 to pbs)".
[[nodiscard]] Lines consequences_for(const std::vector<Guest>& guests, const Sides& sides);

}  // namespace pvecm::guests
