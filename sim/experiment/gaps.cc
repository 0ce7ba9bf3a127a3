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

PowerAndWrites marks_of(const Experiment& experiment, const Observation& seen, std::uint32_t node,
                        const std::vector<Duration>& renewals) {
    PowerAndWrites marks;
    for (const Duration at : renewals) {
        marks.emplace(at, 0);
    }
    for (const Incident& incident : experiment.timeline) {
        if (std::ranges::count(incident.nodes, node) != 0) {
            add_outages(incident, experiment.length, marks);
        }
    }
    marks.erase(marks.lower_bound(seen.length), marks.end());
    marks.emplace(seen.length, 0);
    return marks;
}

// The manager's watchdog runs only from a renewal until it gives up its lock.
void add_managers_gaps(const Experiment& experiment, const Observation& seen, Gap& gap) {
    PowerAndWrites marks = marks_of(experiment, seen, seen.manager, seen.manager_renewals);
    for (const Duration at : seen.manager_losses) {
        marks.emplace(at, 0);
    }
    for (const Duration since : seen.manager_renewals) {
        const auto next = marks.upper_bound(since);
        const Duration length = next == marks.end() ? Duration{} : next->first - since;
        gap.longest = std::max(gap.longest, length);
        if (length >= experiment.watchdog) {
            gap.reset_at =
                std::min(gap.reset_at.value_or(seen.length), since + experiment.watchdog);
        }
    }
}

Gap gap_of(const Experiment& experiment, const Observation& seen, std::uint32_t node) {
    const PowerAndWrites marks = marks_of(experiment, seen, node, seen.ha_writes[node]);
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
    if (node == seen.manager) {
        add_managers_gaps(experiment, seen, gap);
    }
    if (const auto at = gap.reset_at) {
        gap.reason = reason_of(experiment, seen, node, *at - experiment.watchdog, *at);
    } else if (gap.stuck && seen.length > Duration{}) {
        gap.reason = reason_at_end(experiment, seen, node);
    }
    return gap;
}

// The same run without its comparison and its expectations.
Experiment replay_of(Experiment experiment) {
    experiment.cluster.files_follow_quorum = experiment.follows_quorum();
    experiment.compare = false;
    experiment.expectations.clear();
    return experiment;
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
    gaps.reserve(seen.ha_writes.size());
    for (std::uint32_t node = 0; node < seen.ha_writes.size(); ++node) {
        gaps.push_back(gap_of(experiment, seen, node));
    }
    return gaps;
}

void confirm_stuck_nodes(const Experiment& experiment, const Observation& seen, Duration more,
                         const Replay& replay, std::vector<Gap>& gaps) {
    const auto in_doubt = [](const Gap& gap) { return gap.stuck && !gap.reset_at; };
    if (std::ranges::none_of(gaps, in_doubt)) {
        return;
    }
    Experiment again = replay_of(experiment);
    again.length += more;
    const Observation later = replay(again);
    const std::vector<Gap> then = gaps_of(again, later);
    for (std::uint32_t node = 0; node < gaps.size(); ++node) {
        if (!in_doubt(gaps[node])) {
            continue;
        }
        const bool recovers = std::ranges::any_of(later.nodes[node], [&](const NodeState& state) {
            return state.at >= seen.length && state.writable;
        });
        gaps[node].stuck = then[node].reset_at || (then[node].stuck && !recovers);
        gaps[node].reason = gaps[node].stuck ? then[node].reason : std::nullopt;
    }
}

void add_following_resets(const Experiment& experiment, const Observation& seen,
                          const Replay& replay, std::vector<Gap>& gaps) {
    const auto spared = [&](std::uint32_t node) {
        return !gaps[node].reset_at && !gaps[node].stuck;
    };
    Experiment again = replay_of(experiment);
    for (Incident& incident : again.timeline) {
        incident.until = std::min(incident.until.value_or(seen.length), seen.length);
    }
    bool matters = false;
    for (std::uint32_t node = 0; node < gaps.size(); ++node) {
        if (const auto at = gaps[node].reset_at) {
            again.timeline.push_back({.kind = Incident::Kind::kPowerOff,
                                      .at = *at,
                                      .lasts = 2 * experiment.watchdog,
                                      .nodes = {node}});
            again.length = std::max(again.length, *at + experiment.watchdog * 5 / 4);
        }
        matters = matters || spared(node);
    }
    if (!matters || again.timeline.size() == experiment.timeline.size()) {
        return;
    }
    const std::vector<Gap> then = gaps_of(again, replay(again));
    for (std::uint32_t node = 0; node < gaps.size(); ++node) {
        gaps[node].reset_follows = spared(node) && then[node].reset_at;
    }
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
