// The questions that totem-sim answers for an administrator (docs/admin/what-if.md).
//
// Each runs its experiments on `jobs` threads. The reply does not depend on that number. An error
// means that the question was wrong, and that nothing was run.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/ask/setup.h"
#include "sim/experiment/observation.h"
#include "sim/report/answer.h"
#include "totem/core/result.h"

namespace sim {
struct Request;
}  // namespace sim

namespace sim::ask {

struct Reply {
    report::Answer answer;
    std::string json;
};
using ReplyOrError = totem::Result<Reply>;

// The most runs that one command makes.
inline constexpr std::size_t kRunsMax = 2000;

struct PartitionQuestion {
    std::string split{};  // empty: between the sites
    Duration after = std::chrono::seconds{30};
    std::optional<Duration> lasts{};  // absent: until the sides have settled, and at least 30 s
    std::optional<std::uint32_t> seeds{};  // absent: several, unless the cluster is large
};
[[nodiscard]] ReplyOrError ask_partition(const Setup& setup, const PartitionQuestion& question,
                                         unsigned jobs);
// Every split in two, and every single failure.
[[nodiscard]] ReplyOrError ask_all_failures(const Setup& setup, unsigned jobs);

// An empty list stands for its default.
struct LatencyQuestion {
    std::vector<std::uint32_t> sizes{};
    std::vector<Duration> latencies{};  // one way
    std::vector<std::uint32_t> losses_ppm{};
    std::vector<Duration> jitters{};
    std::vector<Duration> tokens{};  // values of totem.token
    Duration steady = std::chrono::seconds{30};
};
[[nodiscard]] ReplyOrError ask_latency(const Setup& setup, LatencyQuestion question, unsigned jobs);

struct PlanQuestion {
    Duration pause = std::chrono::seconds{2};  // of a host, which must not break the ring
};
[[nodiscard]] ReplyOrError ask_plan(const Setup& setup, const PlanQuestion& question,
                                    unsigned jobs);

struct ScenarioQuestion {
    std::string path{};
    std::optional<std::uint64_t> seed{};  // absent: the file's
    std::uint64_t seeds = 1;
    std::function<void(const std::string&)> log{};  // set: the runs are made one after another
    Duration watchdog = kWatchdog;
    bool compare = false;
    std::optional<bool> files_follow_quorum{};  // absent: the file's
};
// Runs a scenario file that a person wrote.
[[nodiscard]] ReplyOrError ask_scenario(const ScenarioQuestion& question, unsigned jobs);

struct TwinsQuestion {
    std::uint64_t seed = 1;
    std::uint64_t seeds = 20;
    std::optional<std::uint32_t> nodes{};  // absent: each seed draws their number
    std::string out{};                     // a directory for the failed stories; empty: none
    bool files_follow_quorum = true;
};
[[nodiscard]] ReplyOrError ask_twins(const TwinsQuestion& question, unsigned jobs);

// `totem-sim run --json` with random faults or a seed file: the totals, and each violation.
// The answer has only its grade.
[[nodiscard]] ReplyOrError ask_campaign(const Request& request);

}  // namespace sim::ask
