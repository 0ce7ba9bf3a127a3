// Asks the installed daemons whether they would start, and systemd whether it would start them.
#pragma once

#include <string>

#include "health/facts.h"
#include "totemctl/health/sources.h"

namespace totemctl::health {

// Fills `daemons`, `cycle`, `next` and `name_at_boot` of facts.host, after the rest of `facts` is
// known.
void probe_starts(const Sources& sources, ::health::Facts& facts);

// Lines of NAME=VALUE.
[[nodiscard]] ::health::Settings parse_settings(const std::string& text);

// Whether the main thread of the ring daemon gets the processor, or waits only for that.
[[nodiscard]] bool ring_process_runs();

}  // namespace totemctl::health
