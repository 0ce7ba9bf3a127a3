// What `pvecm sleep` checks and shows before it asks.
#pragma once

#include <string>
#include <vector>

#include "pvecm/sleep/sleep_change.h"

namespace pvecm {

// Fails if no node of this cluster can sleep, with a line for each thing to change.
[[nodiscard]] Result<void> check_can_sleep(Context& context, const SleepState& state);

// The new votes, what they cost, and what runs on `sleeper`. Each line has its end.
[[nodiscard]] std::string sleep_preview(const Context& context, const SleepState& state,
                                        const reconfig::change::Layout& target,
                                        totem::NodeId sleeper);

// Wrapped for a terminal.
[[nodiscard]] std::string paragraphs_text(const std::vector<std::string>& paragraphs);

}  // namespace pvecm
