// Judges the measurements of `pvecm preflight`, and words the result.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "pvecm/preflight/survey.h"

namespace pvecm::preflight {

inline constexpr double kLossPercentMax = 1;
inline constexpr double kRoundTripMsMax = 2;

// One direction between two machines.
struct Path {
    std::size_t from = 0;
    std::size_t to = 0;
    double loss_percent = 0;
    double multicast_loss_percent = 0;
    std::optional<double> round_trip_ms;  // absent unless both directions work
    std::uint64_t mtu = 0;
};
[[nodiscard]] std::vector<Path> paths_of(const Survey& survey, const Network& network);

struct Problem {
    std::string cause;  // for programs: "blocked", "loss", ...
    std::string network;
    std::string from;
    std::string to;
    std::string text;
    bool fatal = true;  // otherwise it concerns only a transport that is not in use
};
[[nodiscard]] std::vector<Problem> problems_of(const Survey& survey);
[[nodiscard]] bool passed(const std::vector<Problem>& problems);

[[nodiscard]] std::string report_text(const Survey& survey);
[[nodiscard]] std::string report_json(const Survey& survey);

}  // namespace pvecm::preflight
