// The log lines about networks and the health of paths.
#pragma once

#include <string>

#include "totem/config/resolve.h"
#include "totem/link/path.h"
#include "totemd/report/notice_text.h"

namespace totem::daemon {

// As corosync words it.
[[nodiscard]] std::string configured_link_text(const config::ResolvedLink& network);
// The faults of a path with their direction, as the log words them.
[[nodiscard]] std::string path_reason(const link::PathStatus& path);
// `member`: the peer is in the ring. The silence of a node that has left is no cause for a warning.
[[nodiscard]] LogLine path_line(const link::PathChange& change, bool member);
// For kRelayed, kWithdrawn, kFlapping and kContactLost; empty text for other traces.
[[nodiscard]] LogLine contact_line(const Trace& trace);

[[nodiscard]] const char* transport_text(config::Transport transport);

}  // namespace totem::daemon
