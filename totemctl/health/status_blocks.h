// The list of problems as `pvecm status` shows it, behind quorum and members.
#pragma once

#include <string>

#include "totemctl/health/sentences.h"

namespace totemctl::health {

// Sleepers, a paused device, problems and warnings. It ends with this node's files: why they are
// read-only, and the saved changes.
[[nodiscard]] std::string status_blocks(const Snapshot& snapshot);

// What to do because this node's files are not writable; empty if they are, or are not in use.
[[nodiscard]] std::string files_advice(const Snapshot& snapshot);

// That the quorum device at `host` is paused, and why. Empty if it is not. `host` may be empty.
[[nodiscard]] std::string paused_device_note(const ::health::DeviceFacts& device,
                                             const std::string& host);
[[nodiscard]] std::string paused_device_note(const Snapshot& snapshot);

// An empty line, the title and its underline.
[[nodiscard]] std::string heading(const std::string& title);
[[nodiscard]] std::string one_line(const Lines& lines);

}  // namespace totemctl::health
