// The state at a glance: what `status -watch`, `link status` and `qdevice status` show, and the
// last lines of `status` on a terminal.
#pragma once

#include "pvecm/screen.h"
#include "totemctl/health/snapshot.h"

namespace pvecm {

// `figures`: with round trips, loss and ages, which change all the time. A table that is wider than
// the screen gets a row for each path. Problems that would push it off the screen are only counted.
[[nodiscard]] ScreenLines watch_view(const totemctl::health::Snapshot& snapshot, bool figures,
                                     const Screen& screen);
[[nodiscard]] ScreenLines summary_view(const totemctl::health::Snapshot& snapshot);
[[nodiscard]] ScreenLines links_view(const totemctl::health::Snapshot& snapshot);
[[nodiscard]] ScreenLines device_view(const totemctl::health::Snapshot& snapshot);
// The same two for scripts.
[[nodiscard]] std::string links_view_json(const totemctl::health::Snapshot& snapshot);
[[nodiscard]] std::string device_view_json(const totemctl::health::Snapshot& snapshot);

}  // namespace pvecm
