// The inputs of reconfig/change, taken from a corosync.conf and from this node's daemons.
#pragma once

#include <string>

#include "pvecm/command.h"
#include "reconfig/change/rules.h"
#include "totem/config/cluster_config.h"

namespace pvecm {

// It has no nodes if the file has no nodelist, or if this node cannot resolve it.
[[nodiscard]] reconfig::change::Layout layout_of(Context& context, const std::string& text);

// `running` is the configuration in use.
[[nodiscard]] totem::Result<reconfig::change::Observation> observe(
    Context& context, const totem::config::ClusterConfig& running);

// Whether this node's cfsd runs in local mode, where it ignores the cluster.
[[nodiscard]] bool in_local_mode(const Context& context);

}  // namespace pvecm
