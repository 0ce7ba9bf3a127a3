// The services by the names that clients read in the map (ipc.md 12), with the number of functions
// of each that the map counts.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "totem/group/service.h"

namespace totem::daemon {

struct NamedService {
    group::ServiceId id;
    std::string_view name;  // as internal_configuration.service.N.name has it, without corosync_
    std::size_t functions;
};
// ResourceMonitor; it has neither messages nor a door.
inline constexpr group::ServiceId kMonitor{6};
inline constexpr std::array<NamedService, 6> kServices{
    {{group::ServiceId::kCmap, "cmap", 1},
     {group::ServiceId::kCfg, "cfg", 5},
     {group::ServiceId::kCpg, "cpg", 7},
     {group::ServiceId::kQuorum, "quorum", 0},
     {group::ServiceId::kVotequorum, "votequorum", 4},
     {kMonitor, "mon", 0}}};

}  // namespace totem::daemon
