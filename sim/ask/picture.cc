#include "sim/ask/picture.h"

#include <algorithm>
#include <utility>

#include "sim/ask/words.h"

namespace sim::ask {

namespace {

using report::State;
using Look = std::pair<State, std::string>;

constexpr std::size_t kDotsMax = 2000;   // of one series
constexpr double kLeastPlottedMs = 0.1;  // a refused write takes no time, and the axis has no 0

Look ring_look(const Cluster& cluster, const NodeState& state) {
    if (state.quarantined) {
        return {State::kQuarantine, "in quarantine"};
    }
    if (!state.operational) {
        return {State::kWaiting, "forming"};
    }
    if (state.members.size() == cluster.nodes.size()) {
        return {State::kWhole, "all " + counted(state.members.size(), "node")};
    }
    return {State::kPart,
            state.members.size() == 1 ? "alone" : "ring of " + ids_of(cluster, state.members)};
}

Look quorum_look(const Cluster& /*cluster*/, const NodeState& state) {
    return state.quorate ? Look{State::kYes, "quorum"} : Look{State::kNo, "no quorum"};
}

Look files_look(const Cluster& /*cluster*/, const NodeState& state) {
    if (state.writable) {
        return {State::kYes, "writable"};
    }
    return state.read_only.empty() ? Look{State::kWaiting, "writes wait"}
                                   : Look{State::kNo, "read-only: " + state.read_only};
}

std::vector<report::Span> track(const Cluster& cluster, const std::vector<NodeState>& states,
                                Duration end, Look (*look_of)(const Cluster&, const NodeState&)) {
    std::vector<report::Span> spans;
    for (std::size_t i = 0; i < states.size(); ++i) {
        const NodeState& state = states[i];
        const Duration until = i + 1 < states.size() ? states[i + 1].at : end;
        const Look stopped{State::kDown, state.frozen ? "frozen" : "down"};
        const Look present = look_of(cluster, state);
        const bool shown = (state.up && !state.frozen) || present.first == State::kQuarantine;
        const Look look = shown ? present : stopped;
        if (!spans.empty() && spans.back().text == look.second) {
            spans.back().until = in_seconds(until);
        } else if (until > state.at) {
            spans.push_back({in_seconds(state.at), in_seconds(until), look.first, look.second});
        }
    }
    return spans;
}

// Of too many samples, each stretch keeps its first and its slowest.
template <typename Sample>
std::vector<report::Point> dots(const std::vector<Sample>& samples) {
    const std::size_t stretch = samples.size() <= kDotsMax ? 1 : 2 * samples.size() / kDotsMax + 1;
    std::vector<report::Point> points;
    const auto add = [&](const Sample& sample) {
        points.push_back(
            {in_seconds(sample.at), std::max(in_milliseconds(sample.latency), kLeastPlottedMs)});
    };
    for (std::size_t first = 0; first < samples.size(); first += stretch) {
        std::size_t slowest = first;
        for (std::size_t i = first; i < std::min(first + stretch, samples.size()); ++i) {
            slowest = samples[i].latency > samples[slowest].latency ? i : slowest;
        }
        add(samples[first]);
        if (slowest != first) {
            add(samples[slowest]);
        }
    }
    return points;
}

}  // namespace

void add_picture(report::Answer& answer, const Experiment& experiment, const Observation& seen,
                 const std::string& title) {
    const Cluster& cluster = experiment.cluster;
    report::Timeline timeline{title, in_seconds(seen.length), {}, {}};
    for (const std::uint32_t node : cluster.everybody()) {
        const auto draw = [&](auto look) {
            return track(cluster, seen.nodes[node], seen.length, look);
        };
        timeline.lanes.push_back(
            {cluster.nodes[node].name, cluster.nodes[node].site, draw(ring_look), draw(quorum_look),
             experiment.workload.files ? draw(files_look) : std::vector<report::Span>{}});
    }
    for (const Span& span : seen.spans) {
        if (span.from < seen.length) {
            timeline.faults.push_back(
                {in_seconds(span.from), in_seconds(std::min(span.until, seen.length)), span.label});
        }
    }
    answer.timeline = std::move(timeline);
    report::Plot plot{.kind = report::Plot::Kind::kOverTime,
                      .title = "How long messages and file writes took, by when they began",
                      .y_title = "milliseconds",
                      .series = {{"message delivered", dots(seen.messages), 0},
                                 {"file written", dots(seen.writes), 2, 1},
                                 {"write failed", dots(seen.failed_writes), 4, 2}}};
    std::erase_if(plot.series, [](const report::Series& each) { return each.points.empty(); });
    if (!plot.series.empty()) {
        answer.plots.push_back(std::move(plot));
    }
}

double in_seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

double in_milliseconds(Duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
}

}  // namespace sim::ask
