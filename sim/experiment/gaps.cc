#include "sim/experiment/gaps.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "totem/core/check.h"

namespace sim {

namespace {

// By time: 1 where the node loses power, -1 where it gets it back, and 0 for a write.
using PowerAndWrites = std::multimap<Duration, int>;

void add_outages(const Incident& incident, Duration length, PowerAndWrites& marks) {
    using Kind = Incident::Kind;
    if (incident.kind == Kind::kAddNode) {
        marks.insert({{Duration{}, 1}, {incident.at, -1}});
    } else if (incident.kind == Kind::kRemoveNode) {
        marks.emplace(incident.at, 1);
    } else if (incident.kind == Kind::kPowerOff) {
        for (const Incident& once : occurrences(incident, length)) {
            marks.insert({{once.at, 1}, {once.at + once.lasts.value_or(length), -1}});
        }
    }
}

Gap gap_of(const Experiment& experiment, const Observation& seen, std::uint32_t node) {
    PowerAndWrites marks;
    for (const Duration at : seen.ha_writes[node]) {
        marks.emplace(at, 0);
    }
    for (const Incident& incident : experiment.timeline) {
        if (std::ranges::count(incident.nodes, node) != 0) {
            add_outages(incident, experiment.length, marks);
        }
    }
    marks.erase(marks.lower_bound(seen.length), marks.end());
    marks.emplace(seen.length, 0);
    Gap gap;
    Duration since{};
    int outages = 0;
    bool watched = true;
    for (const auto& [at, change] : marks) {
        gap.longest = outages == 0 ? std::max(gap.longest, at - since) : gap.longest;
        if (watched && !gap.reset_at && at - since >= experiment.watchdog) {
            gap.reset_at = since + experiment.watchdog;
        }
        gap.stuck = watched && !seen.nodes[node].back().writable;
        outages += change;
        watched = change == 0 && outages == 0;
        since = at;
    }
    return gap;
}

// Both runs begin their writes at the same times, but a daemon that wakes takes a moment.
std::size_t failed_only_in(const Observation& one, const Observation& other) {
    constexpr std::chrono::milliseconds kAlike{1};
    std::set<std::pair<std::uint32_t, Duration>> done;
    for (const WriteSample& write : other.writes) {
        done.emplace(write.node, write.at);
    }
    return static_cast<std::size_t>(
        std::ranges::count_if(one.failed_writes, [&](const WriteSample& write) {
            return done.lower_bound({write.node, write.at - kAlike}) !=
                   done.upper_bound({write.node, write.at + kAlike});
        }));
}

Standing standing_of(const Gap& one, const Gap& other) {
    if (one.longest >= kGapFatal && other.longest < kGapSafe) {
        return Standing::kFailed;
    }
    return one.longest >= other.longest + kGapMargin ? Standing::kWorse : Standing::kSame;
}

}  // namespace

std::vector<Gap> gaps_of(const Experiment& experiment, const Observation& seen) {
    std::vector<Gap> gaps;
    for (std::uint32_t node = 0; node < seen.ha_writes.size(); ++node) {
        gaps.push_back(gap_of(experiment, seen, node));
    }
    return gaps;
}

Comparison compare_with_peer(const Experiment& experiment, const Observation& seen) {
    TOTEM_CHECK(seen.peer != nullptr && !seen.ha_writes.empty());
    const std::vector<Gap> ours = gaps_of(experiment, seen);
    const std::vector<Gap> peer = gaps_of(experiment, *seen.peer);
    const NodeList nodes = experiment.cluster.everybody();
    const std::uint32_t worst = std::ranges::max(nodes, {}, [&](std::uint32_t node) {
        return std::pair(standing_of(ours[node], peer[node]),
                         ours[node].longest - peer[node].longest);
    });
    Comparison result{.standing = standing_of(ours[worst], peer[worst]),
                      .node = worst,
                      .gap = ours[worst].longest,
                      .peer_gap = peer[worst].longest,
                      .failed_writes = failed_only_in(seen, *seen.peer),
                      .peer_failed_writes = failed_only_in(*seen.peer, seen)};
    const bool peer_worse =
        result.peer_failed_writes > 0 || std::ranges::any_of(nodes, [&](std::uint32_t node) {
            return standing_of(peer[node], ours[node]) != Standing::kSame;
        });
    if (result.failed_writes > 0) {
        result.standing = std::max(result.standing, Standing::kWorse);
    } else if (result.standing == Standing::kSame && peer_worse) {
        result.standing = Standing::kBetter;
    }
    return result;
}

const char* to_string(Standing standing) {
    constexpr std::array kNames{"better", "same", "worse", "failed"};
    return kNames.at(static_cast<std::size_t>(standing));
}

}  // namespace sim
