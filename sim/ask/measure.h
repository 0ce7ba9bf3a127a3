// Figures that are read off an Observation, and the runs that give them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/experiment/observation.h"
#include "sim/scenario/workers.h"
#include "totem/core/result.h"

namespace sim::ask {

// From `from` up to, but without, `until`.
struct Interval {
    Duration from{};
    Duration until{};
};

using StateTest = std::function<bool(const NodeState&)>;

[[nodiscard]] const NodeState& state_at(const Observation& seen, std::uint32_t node, Duration at);
// How long after the start of `within` all of `nodes` first pass the test at the same time.
[[nodiscard]] std::optional<Duration> time_until(const Observation& seen, const NodeList& nodes,
                                                 Interval within, const StateTest& test);
// The same for "they are exactly one ring", and for "they are, and can write".
[[nodiscard]] std::optional<Duration> time_until_ring(const Observation& seen,
                                                      const NodeList& nodes, Interval within);
[[nodiscard]] std::optional<Duration> time_until_writable(const Observation& seen,
                                                          const NodeList& nodes, Interval within);
// For how much of `within` at least one of `nodes` fails the test.
[[nodiscard]] Duration time_without(const Observation& seen, const NodeList& nodes, Interval within,
                                    const StateTest& test);

// For how long one ring could write while a running node reported quorum in another.
[[nodiscard]] Duration time_with_two_quorums(const Observation& seen);

struct Latencies {
    std::size_t count = 0;
    std::optional<Duration> p50{};
    std::optional<Duration> p99{};
};

// How the cluster served its clients during an interval.
struct Service {
    Latencies delivery{};  // from sending a message until the last node has it
    Latencies writes{};
    std::size_t failed_writes = 0;
    std::size_t ring_changes = 0;  // the most that one node saw; without a fault, false failures
};
// It counts the messages and writes that both began and ended `within`.
[[nodiscard]] Service service_during(const Observation& seen, Interval within);

// Why the run answers nothing: a violated property, or a cluster that never formed.
[[nodiscard]] std::optional<std::string> trouble_with(const Observation& seen);

// Time enough for the cluster to deal with any single fault.
[[nodiscard]] Duration settling_time(const Experiment& experiment);

// A run without faults for `steady`, after which a node loses power: of those with the fewest votes
// the first, which is the one that wins a tie.
[[nodiscard]] Experiment with_failover(Experiment experiment, Duration steady);
struct Failover {
    Service before{};
    std::optional<Duration> new_ring{};  // from the first failure until the others are one ring
    std::optional<Duration> writable{};  // and until they can write
    std::string read_only{};             // why the others refuse writes when the run ends
    bool formed = false;                 // if not, there was no failover either
    std::optional<std::string> violation{};
};
// The time, "none" if the others stay read-only, or "unfinished".
[[nodiscard]] std::string failover_text(const Failover& failover);
// Of an experiment whose timeline only switches nodes off.
[[nodiscard]] Failover failover_of(const Experiment& experiment, const Observation& seen);

// Runs them on `jobs` threads with a progress line, and calls `take` for each in order.
// If one of them cannot be run, it runs none and returns the reason.
using Take = std::function<void(std::size_t, const Observation&)>;
[[nodiscard]] totem::Result<void> run_all(const std::vector<Experiment>& experiments, unsigned jobs,
                                          const Take& take);
// The same on the caller's progress line, which counts these experiments.
[[nodiscard]] totem::Result<void> run_all(const std::vector<Experiment>& experiments, unsigned jobs,
                                          const Take& take, ProgressLine& progress);

}  // namespace sim::ask
