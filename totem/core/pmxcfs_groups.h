// The process groups through which cfsd and totemd keep a pmxcfs from writing beside cfsd.
//
// Source: docs/reference/ipc.md, "Denying pmxcfs quorum".
#pragma once

#include <string_view>

namespace totem {

inline constexpr std::string_view kPmxcfsGroup{"pve_dcdb_v1\0", 12};
// Every replica of cfsd.
inline constexpr std::string_view kReplicaGroup{"quorate_cfs\0", 12};
// Each cfsd that sees a replica quorum without newcomers.
inline constexpr std::string_view kReplicaQuorumGroup{"quorate_cfs_quorum\0", 19};
// totemd enters the pid of each local pmxcfs that it denies quorum.
inline constexpr std::string_view kDeniedGroup{"quorate_pmxcfs_denied\0", 22};

}  // namespace totem
