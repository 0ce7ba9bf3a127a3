// A notification, as mail and as JSON. docs/admin/notify.md describes both.
#pragma once

#include <string>

#include "health/notifier.h"
#include "totemctl/health/snapshot.h"

namespace totemctl::notify {

struct Notification {
    std::string subject;
    std::string mail;  // with its header
    std::string json;
};

// A problem as JSON text, which can be passed between nodes: the finding of `explain --json`, with
// `seen_by` and `details`.
[[nodiscard]] std::string record_of(const health::Snapshot& snapshot,
                                    const ::health::Finding& finding);

// Without any record it is a test. `quorum` is a sentence, or empty.
[[nodiscard]] Notification notification_of(const ::health::Incidents::Message& news,
                                           const std::string& quorum);

}  // namespace totemctl::notify
