// Report and Measure: a problem and a metric, as a daemon sends them to the tools. A report carries
// its row of the catalogue, so that the tools of an older or newer release can list it too.
#pragma once

#include <cstdint>
#include <string>

namespace health {

// The sentences are plain text, except that %n stands for the nodes that report the problem.
struct Report {
    std::string cause{};
    std::string severity = "warning";  // or "minor" or "critical"
    std::string text{};
    std::string evidence{};
    std::string advice{};
    std::string command{};  // ends it, when run on that node
    std::string variant{};  // release 0.3.0 sends neither this nor the next
    std::string condition{};

    friend bool operator==(const Report&, const Report&) = default;
};

struct Measure {
    std::string name{};  // without "quorate_"; that of a counter ends in _total
    std::string help{};
    std::int64_t value = 0;
};

}  // namespace health
