#include "sim/experiment/expectations.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <ranges>
#include <utility>

#include "sim/experiment/setup.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim {

namespace {

class Judge {
  public:
    Judge(const Expectation& expectation, const Experiment& experiment,
          const Observation& observation)
        : expectation_(&expectation),
          cluster_(&experiment.cluster),
          observation_(&observation),
          nodes_(expectation.nodes.empty() ? experiment.cluster.everybody() : expectation.nodes),
          until_(expectation.until.value_or(default_end(experiment))) {}

    [[nodiscard]] ExpectationResult result() const;

  private:
    using Kind = Expectation::Kind;
    using States = std::vector<NodeState>;

    [[nodiscard]] Duration default_end(const Experiment& experiment) const;
    // Those of the node from `from` up to `until_`; the first may have begun earlier.
    [[nodiscard]] States states_of(std::uint32_t node) const;
    [[nodiscard]] bool holds(const NodeState& state) const;
    [[nodiscard]] std::string instead(const NodeState& state) const;
    [[nodiscard]] ExpectationResult reaches_state() const;
    [[nodiscard]] ExpectationResult keeps_membership() const;
    [[nodiscard]] ExpectationResult has_one_quorum() const;
    template <typename Sample>
    [[nodiscard]] std::vector<Duration> latencies(const std::vector<Sample>& samples) const;
    [[nodiscard]] ExpectationResult is_fast(std::vector<Duration> values, std::size_t failed) const;

    const Expectation* expectation_;
    const Cluster* cluster_;
    const Observation* observation_;
    NodeList nodes_;
    Duration until_;
};

Duration Judge::default_end(const Experiment& experiment) const {
    Duration end = experiment.length;
    if (expectation_->kind > Kind::kOneRing || expectation_->limit == Duration{}) {
        return end;
    }
    for (const Span& span : observation_->spans) {
        for (const Duration change : {span.from, span.until}) {
            const bool later = change >= expectation_->from + expectation_->limit;
            end = later ? std::min(end, change) : end;
        }
    }
    return end;
}

Judge::States Judge::states_of(std::uint32_t node) const {
    const States& all = observation_->nodes[node];
    const auto first =
        std::prev(std::ranges::upper_bound(all, expectation_->from, {}, &NodeState::at));
    return {first, std::ranges::lower_bound(all, until_, {}, &NodeState::at)};
}

bool Judge::holds(const NodeState& state) const {
    switch (expectation_->kind) {
        case Kind::kQuorate:
            return state.quorate;
        case Kind::kNotQuorate:
            return !state.quorate;
        case Kind::kWritable:
            return state.writable;
        case Kind::kReadOnly:
            return !state.read_only.empty();
        default:
            return state.operational && !state.frozen && state.members == nodes_;
    }
}

std::string Judge::instead(const NodeState& state) const {
    if (!state.up || state.frozen) {
        return state.up ? "was frozen" : "was down";
    }
    switch (expectation_->kind) {
        case Kind::kQuorate:
        case Kind::kNotQuorate:
            return state.quorate ? "had quorum" : "had no quorum";
        case Kind::kWritable:
            return state.read_only.empty() ? "kept writes waiting"
                                           : "was read-only (" + state.read_only + ")";
        case Kind::kReadOnly:
            return "took writes";
        default:
            return state.operational ? "was in a ring of " + cluster_->describe(state.members)
                                     : "was forming a ring";
    }
}

ExpectationResult Judge::reaches_state() const {
    Duration took{};
    for (const std::uint32_t node : nodes_) {
        const States states = states_of(node);
        if (!holds(states.back())) {
            return {.detail = cluster_->nodes[node].name + " " + instead(states.back()) + " at " +
                              duration_text(until_)};
        }
        const auto last_miss = std::ranges::find_if(
            std::views::reverse(states), [this](const NodeState& state) { return !holds(state); });
        if (last_miss != states.rend()) {
            took = std::max(took, std::prev(last_miss)->at - expectation_->from);
        }
    }
    const bool met = took <= expectation_->limit;
    return {.met = met,
            .measured = took,
            .detail = took == Duration{} ? "all the time"
                                         : (met ? "after " : "only after ") + duration_text(took)};
}

ExpectationResult Judge::keeps_membership() const {
    std::optional<std::pair<Duration, std::uint32_t>> first;
    for (const std::uint32_t node : nodes_) {
        const States states = states_of(node);
        const auto left = std::ranges::find_if(states, [&states](const NodeState& state) {
            return !state.operational || state.ring != states.front().ring;
        });
        if (left != states.end() && (!first || left->at < first->first)) {
            first = {left->at, node};
        }
    }
    if (!first) {
        return {.met = true, .detail = "the ring held"};
    }
    return {.detail = cluster_->nodes[first->second].name + " left its ring at " +
                      duration_text(first->first)};
}

// A node that is cut off stays in the old ring until it notices, and that ring overlaps the new
// one.
ExpectationResult Judge::has_one_quorum() const {
    struct Change {
        Duration at{};
        std::uint32_t node = 0;
        NodeMask quorate_ring = 0;
    };
    std::vector<Change> changes;
    for (const std::uint32_t node : nodes_) {
        for (const NodeState& state : states_of(node)) {
            const bool counts = state.quorate && state.operational && !state.frozen;
            changes.push_back({std::max(state.at, expectation_->from), node,
                               counts ? mask_of_nodes(state.members) : 0});
        }
    }
    std::ranges::stable_sort(changes, {}, &Change::at);
    std::vector<NodeMask> rings(cluster_->nodes.size());
    for (const Change& change : changes) {
        rings[change.node] = change.quorate_ring;
        const auto other = std::ranges::find_if(rings, [&change](NodeMask ring) {
            return ring != 0 && change.quorate_ring != 0 && (ring & change.quorate_ring) == 0;
        });
        if (other != rings.end()) {
            return {.detail = "at " + duration_text(change.at) + ", the ring of " +
                              cluster_->describe(nodes_of_mask(*other)) + " and that of " +
                              cluster_->describe(nodes_of_mask(change.quorate_ring)) +
                              " both had quorum"};
        }
    }
    return {.met = true, .detail = "never two sides with quorum"};
}

template <typename Sample>
std::vector<Duration> Judge::latencies(const std::vector<Sample>& samples) const {
    const NodeMask senders = mask_of_nodes(nodes_);
    std::vector<Duration> values;
    for (const Sample& sample : samples) {
        if (sample.at >= expectation_->from && sample.at < until_ &&
            (senders & mask_of(sample.node)) != 0) {
            values.push_back(sample.latency);
        }
    }
    return values;
}

ExpectationResult Judge::is_fast(std::vector<Duration> values, std::size_t failed) const {
    const std::string count = std::to_string(values.size());
    const auto p99 = percentile(std::move(values), 99);
    const std::string failures = failed == 0 ? "" : totem::text("; {} writes failed", failed);
    if (!p99) {
        return {.detail = "nothing got through in that time" + failures};
    }
    return {.met = *p99 <= expectation_->limit && failed == 0,
            .measured = p99,
            .detail = duration_text(*p99) + " in " + count + " samples" + failures};
}

ExpectationResult Judge::result() const {
    if (until_ > observation_->length) {
        return {.detail = "not judged, since a violation ended the run"};
    }
    switch (expectation_->kind) {
        case Kind::kNoMembershipChange:
            return keeps_membership();
        case Kind::kNoSplitBrain:
            return has_one_quorum();
        case Kind::kDeliveryP99:
            return is_fast(latencies(observation_->messages), 0);
        case Kind::kWriteP99:
            return is_fast(latencies(observation_->writes),
                           latencies(observation_->failed_writes).size());
        default:
            return reaches_state();
    }
}

}  // namespace

ExpectationResult judge(const Expectation& expectation, const Experiment& experiment,
                        const Observation& observation) {
    ExpectationResult result = Judge(expectation, experiment, observation).result();
    result.text = describe(expectation, experiment.cluster);
    return result;
}

bool Observation::passed() const {
    return !violation && std::ranges::all_of(expectations, &ExpectationResult::met);
}

std::optional<Duration> percentile(std::vector<Duration> values, double percent) {
    if (values.empty()) {
        return std::nullopt;
    }
    const auto count = static_cast<double>(values.size());
    const auto rank =
        static_cast<std::ptrdiff_t>(std::clamp(std::ceil(count * percent / 100), 1.0, count));
    const auto nth = values.begin() + (rank - 1);
    std::nth_element(values.begin(), nth, values.end());
    return *nth;
}

}  // namespace sim
