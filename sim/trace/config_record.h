// What happens to a corosync.conf on its way to the hosts, in the config profiles. These events are
// no part of the trace.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/model/cluster_config.h"
#include "sim/trace/record.h"

namespace sim {

struct ConfigStep {
    enum class Kind : std::uint8_t {
        kWritten,    // by the administrator, who has edited `before`
        kInstalled,  // cfsd has replaced the host's file `before`
        kFetched,    // totemd has
        kBooted,     // totemd has loaded `file` at its first start since the machine has booted
        kCopied,     // by the command that a node has named
        kAsked,      // another node has just sent this one a request for its file
        kOverruled,  // the named command that follows is to replace `file` in this node's tree
        kDeviceDismissed,  // the node has learned of its removal, and its device's client has ended
    };
    Where where;
    Kind kind{};
    ClusterConfig file{};
    ClusterConfig before{};
    bool overridden = false;   // with kWritten: under lowered expected votes
    bool saved = false;        // with kFetched: the host keeps a copy of `before`
    bool drops_files = false;  // with kCopied: the command also empties the node's database
    std::string_view text{};   // with kInstalled; valid while the event is published
};

}  // namespace sim
