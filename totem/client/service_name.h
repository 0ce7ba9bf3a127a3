// The names under which clients find the IPC services of totemd or corosync.
#pragma once

#include <string_view>

#include "totem/client/messages.h"

namespace totem::client {

[[nodiscard]] constexpr std::string_view service_name(Door service) {
    switch (service) {
        case Door::kCmap:
            return "cmap";
        case Door::kCfg:
            return "cfg";
        case Door::kCpg:
            return "cpg";
        case Door::kQuorum:
            return "quorum";
        case Door::kVotequorum:
            return "votequorum";
    }
    return {};
}

}  // namespace totem::client
