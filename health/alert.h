// Alert and Measure: a problem and a metric that a daemon reports in its own words. The tools list
// them without knowing them, so they also show those of a newer release.
#pragma once

#include <cstdint>
#include <string>

namespace totem::diagnosis {

// In the sentences, %n stands for the nodes that report the alert.
struct Alert {
    std::string cause{};               // a stable lower-case name, for JSON and metrics
    std::string severity = "warning";  // or "minor" or "critical": see Severity
    std::string text{};
    std::string evidence{};
    std::string advice{};
    std::string command{};  // ends it, when run on that node

    friend bool operator==(const Alert&, const Alert&) = default;
};

struct Measure {
    std::string name{};  // without "quorate_"; that of a counter ends in _total
    std::string help{};
    std::int64_t value = 0;
};

}  // namespace totem::diagnosis
