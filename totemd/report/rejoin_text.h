// The log lines about a node whose corosync.conf is older than that of the others.
#pragma once

#include <string>

#include "reconfig/rejoin/setup.h"
#include "totemd/report/notice_text.h"

namespace totem::daemon {

// `path` is that of this host's corosync.conf. The package quorate-totemd has no pvecm.
[[nodiscard]] LogLine rejoin_line(const reconfig::rejoin::Notice& notice,
                                  const reconfig::rejoin::Setup& setup, const std::string& path,
                                  bool has_pvecm);

// The command that replaces the file at `path` with that of the node at `host`.
[[nodiscard]] std::string copy_command(const std::string& host, const std::string& path);

}  // namespace totem::daemon
