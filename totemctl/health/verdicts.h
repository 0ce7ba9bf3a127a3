// The short answers for programs: `pvecm health` and `pvecm explain -without NODE`.
#pragma once

#include <string>

#include "totemctl/health/snapshot.h"

namespace totemctl::health {

struct Verdict {
    std::string text{};  // with its line end
    int exit_status = 0;
    std::string note{};  // for stderr: what was not checked
};

// One line, and the exit status of a monitoring plugin.
[[nodiscard]] Verdict health_verdict(const Snapshot& snapshot, bool json = false);

// Whether this node would come back after a reboot: 0 and no text, or 2 and why not.
[[nodiscard]] Verdict start_verdict(const Snapshot& snapshot);

// Whether the node with this name or id can be rebooted now: 0 yes, 2 no, and 1 if that cannot be
// told. The error is a line for stderr, about a node that the cluster does not have.
[[nodiscard]] totem::Result<Verdict> reboot_verdict(const Snapshot& snapshot,
                                                    const std::string& node, bool json);

}  // namespace totemctl::health
