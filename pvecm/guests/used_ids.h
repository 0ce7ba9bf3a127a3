// The ids that guests have ever had. Proxmox VE can be told to give none of them to a new guest,
// whose backups would otherwise mix with those of the old one.
#pragma once

#include <string>
#include <string_view>

namespace pvecm::guests {

inline constexpr std::string_view kUsedIdsFile = "virtual-guest/used-guest-ids";

// The ids of both texts, in order, with a line "N" or "N-M" for each range. Other lines are
// dropped, as Proxmox VE does at each write.
[[nodiscard]] std::string merged_used_ids(std::string_view one, std::string_view other);

}  // namespace pvecm::guests
