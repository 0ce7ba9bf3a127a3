#include "sim/ask/measure.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <set>
#include <utility>

#include "cfs/core/replica/replica.h"
#include "sim/ask/setup.h"
#include "sim/ask/timeouts.h"
#include "sim/ask/words.h"
#include "sim/experiment/setup.h"

namespace sim::ask {

namespace {

using States = std::vector<NodeState>;

States::const_iterator current_state(const States& states, Duration at) {
    return std::prev(std::ranges::upper_bound(states, at, {}, &NodeState::at));
}

// The first time from `from` on at which the node passes the test.
Duration next_passing(const States& states, Duration from, const StateTest& test) {
    const auto found = std::find_if(current_state(states, from), states.end(), test);
    return found == states.end() ? Duration::max() : std::max(found->at, from);
}

template <typename Sample>
Latencies latencies_within(const std::vector<Sample>& samples, Interval within) {
    std::vector<Duration> times;
    for (const Sample& sample : samples) {
        if (sample.at >= within.from && sample.at + sample.latency <= within.until) {
            times.push_back(sample.latency);
        }
    }
    return {times.size(), percentile(times, 50), percentile(times, 99)};
}

std::size_t ring_changes_of(const States& states, Interval within) {
    std::size_t changes = 0;
    for (std::size_t i = 1; i < states.size(); ++i) {
        const bool left = states[i - 1].operational &&
                          (!states[i].operational || states[i].ring != states[i - 1].ring);
        changes += left && states[i].at >= within.from && states[i].at < within.until ? 1U : 0U;
    }
    return changes;
}

bool expects_too_many(const Observation& seen) {
    return !seen.formed && std::ranges::all_of(seen.nodes, [&seen](const States& states) {
        const NodeState& first = states.front();
        return first.operational && first.members.size() == seen.nodes.size() && !first.quorate &&
               std::ranges::none_of(states, &NodeState::quorate);
    });
}

bool has_two_quorums(const Observation& seen, Duration at) {
    NodeMask writing = 0;
    for (const States& states : seen.nodes) {
        const NodeState& state = *current_state(states, at);
        writing |= state.writable ? mask_of_nodes(state.members) : 0;
    }
    return writing != 0 && std::ranges::any_of(seen.nodes, [&](const States& states) {
               const NodeState& state = *current_state(states, at);
               return state.up && state.quorate && state.operational && !state.frozen &&
                      (mask_of_nodes(state.members) & writing) == 0;
           });
}

}  // namespace

const NodeState& state_at(const Observation& seen, std::uint32_t node, Duration at) {
    return *current_state(seen.nodes[node], at);
}

std::optional<Duration> time_until(const Observation& seen, const NodeList& nodes, Interval within,
                                   const StateTest& test) {
    for (Duration at = within.from; at < within.until;) {
        Duration latest = at;
        for (const std::uint32_t node : nodes) {
            latest = std::max(latest, next_passing(seen.nodes[node], at, test));
        }
        if (latest == at) {
            return at - within.from;
        }
        at = latest;
    }
    return std::nullopt;
}

std::optional<Duration> time_until_ring(const Observation& seen, const NodeList& nodes,
                                        Interval within) {
    return time_until(seen, nodes, within, [&](const NodeState& state) {
        return state.operational && state.members == nodes;
    });
}

std::optional<Duration> time_until_writable(const Observation& seen, const NodeList& nodes,
                                            Interval within) {
    return time_until(seen, nodes, within, [&](const NodeState& state) {
        return state.writable && state.members == nodes;
    });
}

Duration time_without(const Observation& seen, const NodeList& nodes, Interval within,
                      const StateTest& test) {
    const StateTest fails = std::not_fn(test);
    Duration total{};
    for (Duration at = within.from; at < within.until;) {
        Duration begin = within.until;
        for (const std::uint32_t node : nodes) {
            begin = std::min(begin, next_passing(seen.nodes[node], at, fails));
        }
        const Duration length =
            time_until(seen, nodes, {begin, within.until}, test).value_or(within.until - begin);
        total += length;
        // Two states may share a time, and then the failing one lasts for no time at all.
        at = begin + std::max(length, Duration{1});
    }
    return total;
}

Duration time_with_two_quorums(const Observation& seen) {
    std::set<Duration> changes{seen.length};
    for (const States& states : seen.nodes) {
        for (const NodeState& state : states) {
            changes.insert(state.at);
        }
    }
    Duration total{};
    for (auto at = changes.begin(); std::next(at) != changes.end(); ++at) {
        total += has_two_quorums(seen, *at) ? *std::next(at) - *at : Duration{};
    }
    return total;
}

Service service_during(const Observation& seen, Interval within) {
    Service service{latencies_within(seen.messages, within), latencies_within(seen.writes, within),
                    latencies_within(seen.failed_writes, within).count};
    for (const States& states : seen.nodes) {
        service.ring_changes = std::max(service.ring_changes, ring_changes_of(states, within));
    }
    return service;
}

std::optional<std::string> trouble_with(const Observation& seen) {
    if (seen.violation) {
        return "A guarantee of the cluster was violated: " + seen.violation->text;
    }
    if (expects_too_many(seen)) {
        return "The nodes form one ring, but it has no quorum even without a fault. The file "
               "expects more votes than its nodes have.";
    }
    if (!seen.formed) {
        return "The nodes never formed one writable ring on these links, even without a fault.";
    }
    return std::nullopt;
}

Duration settling_time(const Experiment& experiment) {
    // A new ring recovers, and its services and files synchronise, in some dozens of rotations.
    constexpr int kRotations = 100;
    const Cluster& cluster = experiment.cluster;
    const auto timers = cluster.timers();
    const std::int64_t device = cluster.quorum.device.model.empty()
                                    ? 0
                                    : std::int64_t{cluster.quorum.device.timeout} * 12 / 10;
    const Rotation rotation = rotation_of(experiment);
    // A lost commit token is left to Totem's own timers, even with fast exclusion.
    const bool fast =
        timers.detection != 0 && !experiment.compare && std::ranges::max(rotation.losses) == 0;
    const std::int64_t waits = fast ? 3 * std::int64_t{timers.detection}
                                    : timers.token + 2 * std::int64_t{timers.consensus};
    // A side with quorum but without a majority of the replicas writes only after this.
    const auto without_majority = experiment.follows_quorum() ? cfs::ReplicaOptions{}.override_wait
                                                              : std::chrono::milliseconds{};
    const auto sum = std::chrono::milliseconds{waits + device} + without_majority;
    const Duration each = mean_rotation(timers, rotation);
    const Duration rotations = std::min<Duration>(each, std::chrono::seconds{3}) * kRotations;
    return std::chrono::ceil<std::chrono::seconds>(sum + rotations) + std::chrono::seconds{2};
}

Experiment with_failover(Experiment experiment, Duration steady) {
    const auto& nodes = experiment.cluster.nodes;
    std::uint32_t victim = 0;
    for (std::uint32_t node = 1; node < nodes.size(); ++node) {
        victim = nodes[node].votes < nodes[victim].votes ? node : victim;
    }
    experiment.timeline = {{.kind = Incident::Kind::kPowerOff, .at = steady, .nodes = {victim}}};
    experiment.length = steady + settling_time(experiment);
    return experiment;
}

std::string failover_text(const Failover& failover) {
    return time_or(failover.writable,
                   failover.new_ring && !failover.read_only.empty() ? "none" : "unfinished");
}

Failover failover_of(const Experiment& experiment, const Observation& seen) {
    NodeList off;
    for (const Incident& incident : experiment.timeline) {
        off.insert(off.end(), incident.nodes.begin(), incident.nodes.end());
    }
    const NodeList rest = all_but(experiment.cluster, off);
    const Interval after{experiment.timeline.front().at, seen.length};
    Failover failover{.before = service_during(seen, {{}, after.from}), .formed = seen.formed};
    failover.read_only = seen.nodes[rest.front()].back().read_only;
    if (seen.violation || expects_too_many(seen)) {
        failover.violation = trouble_with(seen);
    } else if (seen.formed) {
        failover.new_ring = time_until_ring(seen, rest, after);
        failover.writable = time_until_writable(seen, rest, after);
    }
    return failover;
}

totem::Result<void> run_all(const std::vector<Experiment>& experiments, unsigned jobs,
                            const Take& take) {
    ProgressLine progress(experiments.size());
    return run_all(experiments, jobs, take, progress);
}

totem::Result<void> run_all(const std::vector<Experiment>& experiments, unsigned jobs,
                            const Take& take, ProgressLine& progress) {
    std::chrono::duration<double> mean_length{};
    for (const Experiment& experiment : experiments) {
        if (auto checked = check_experiment(experiment); !checked) {
            return checked;
        }
        mean_length += std::chrono::duration<double>(experiment.length) / experiments.size();
    }
    run_in_order(experiments.size(), jobs, [&](std::uint64_t index) -> Finish {
        const Experiment& experiment = experiments[index];
        const auto seen = std::make_shared<Observation>(run_experiment(
            experiment, {.progress = progress.follow_run(experiment.length / mean_length)}));
        return [&take, index, seen] {
            take(index, *seen);
            return true;
        };
    });
    return {};
}

}  // namespace sim::ask
