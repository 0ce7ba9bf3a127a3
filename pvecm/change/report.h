// The result of a command that checks or changes corosync.conf, as text or as JSON.
#pragma once

#include <string>
#include <vector>

#include "pvecm/change/review.h"

namespace pvecm {

struct ConfigReport {
    ConfigReview review = {};
    std::uint64_t version = 0;  // that was written; 0 if nothing was
    std::vector<NodeUptake> nodes = {};
};

[[nodiscard]] std::string report_text(const ConfigReport& report, bool json);

// Writes `text` to stderr and returns kFailed.
[[nodiscard]] int refuse_change(Context& context, const std::string& text);

}  // namespace pvecm
