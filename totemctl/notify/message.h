// A notification, as mail and as JSON. docs/admin/notify.md describes both.
#pragma once

#include <string>
#include <vector>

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

// Lists of records.
struct News {
    std::vector<std::string> begun{};
    std::vector<std::string> lasting{};
    std::vector<std::string> ended{};
    bool recurs = false;
    std::string quorum{};  // a sentence
};

// Without any record it is a test.
[[nodiscard]] Notification notification_of(const News& news);

}  // namespace totemctl::notify
