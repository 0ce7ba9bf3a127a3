// `totem-sim partition`: one split of the network, and its repair.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "cfs/core/replica/replica.h"
#include "sim/ask/picture.h"
#include "sim/ask/reply.h"
#include "sim/ask/watchdog.h"
#include "sim/ask/words.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

// The heal depends on when a ring next announces itself, so one run alone would mislead.
constexpr std::uint32_t kPartitionSeeds = 7;
constexpr std::size_t kSeveralSeedsNodesMax = 16;
constexpr std::chrono::seconds kShortLeadIn{2};

// Times count from the cut.
struct Side {
    NodeList nodes{};
    std::string name{};
    std::uint64_t votes = 0;            // of its nodes
    std::uint32_t device_votes = 0;     // when the cut ends
    std::optional<Duration> notices{};  // its last node has lost the token
    std::optional<Duration> own_ring{};
    std::optional<Duration> loses_quorum{};
    std::optional<Duration> writable{};  // in its own ring
    bool quorate = false;                // when the cut ends
    Duration unwritable{};               // in all, with the heal
};

struct Partition {
    Interval cut{};
    Service before{};
    std::vector<Side> sides{};
    // From the end of the cut.
    std::optional<Duration> one_ring{};
    std::optional<Duration> all_writable{};
    std::string read_only{};  // why the first node refuses writes when the run ends
    Duration overlap{};       // a side that lost the device reported quorum while another wrote
    std::uint64_t seed = 0;
    std::optional<std::string> trouble{};
};

std::optional<Duration> until_each_notices(const Observation& seen, const NodeList& nodes,
                                           Interval cut) {
    Duration last{};
    for (const std::uint32_t node : nodes) {
        const auto time = time_until(seen, {node}, cut,
                                     [](const NodeState& state) { return !state.operational; });
        if (!time) {
            return std::nullopt;
        }
        last = std::max(last, *time);
    }
    return last;
}

Side side_of(const Cluster& cluster, const Observation& seen, const NodeList& nodes, Interval cut) {
    Side side{.nodes = nodes, .name = side_name(cluster, nodes)};
    for (const std::uint32_t node : nodes) {
        side.votes += cluster.nodes[node].votes;
    }
    side.notices = until_each_notices(seen, nodes, cut);
    side.own_ring = time_until_ring(seen, nodes, cut);
    side.loses_quorum =
        time_until(seen, nodes, cut, [](const NodeState& state) { return !state.quorate; });
    side.writable = time_until_writable(seen, nodes, cut);
    const NodeState& last = state_at(seen, nodes.front(), cut.until - Duration{1});
    side.quorate = last.quorate;
    side.device_votes = last.device_votes;
    side.unwritable = time_without(seen, nodes, {cut.from, seen.length}, &NodeState::writable);
    return side;
}

bool loses_device(const Experiment& experiment) {
    return experiment.timeline.back().kind == Incident::Kind::kDeviceCut;
}

// Empty if there is no quorum device.
std::string device_sentence(const Experiment& experiment) {
    if (loses_device(experiment)) {
        return "The cut also separates the quorum device from " +
               experiment.cluster.describe(experiment.timeline.back().nodes) + '.';
    }
    return experiment.cluster.quorum.device.model.empty()
               ? ""
               : "Every side reaches the quorum device. To put it on one side, write it like "
                 "--split 1,device/2.";
}

Partition partition_of(const Experiment& experiment, const Observation& seen) {
    const Incident& incident = experiment.timeline.front();
    const Interval cut{incident.at, incident.at + incident.lasts.value_or(Duration{})};
    Partition partition{.cut = cut, .before = service_during(seen, {{}, cut.from})};
    for (const NodeList& nodes : incident.sides) {
        partition.sides.push_back(side_of(experiment.cluster, seen, nodes, cut));
    }
    const NodeList all = experiment.cluster.everybody();
    const Interval after{cut.until, seen.length};
    partition.all_writable = time_until_writable(seen, all, after);
    partition.one_ring = time_until_ring(seen, all, after);
    partition.read_only = seen.nodes.front().back().read_only;
    partition.overlap = loses_device(experiment) ? time_with_two_quorums(seen) : Duration{};
    partition.seed = experiment.seed;
    partition.trouble = trouble_with(seen);
    return partition;
}

std::string side_sentence(const Side& side, bool heals) {
    const std::string name = capitalised(side.name);
    if (!side.own_ring) {
        return name + (side.notices ? " has no ring of its own yet" : " is still in the old ring") +
               " when the cut ends; its writes wait for " + duration_text(side.unwritable) + '.';
    }
    if (!side.quorate) {
        return name + " loses quorum " + time_or(side.loses_quorum) +
               " after the cut, and cannot write for " + duration_text(side.unwritable) + '.';
    }
    if (!side.writable) {
        return name + " keeps quorum, but its files stay read-only until the cut ends.";
    }
    const Duration more = side.unwritable - *side.writable;
    return name + " can write again " + duration_text(*side.writable) + " after the cut" +
           (heals && more > Duration{} ? ", and later pauses for " + duration_text(more) + '.'
                                       : ".");
}

void judge_heal(const Partition& partition, report::Answer& answer) {
    if (partition.all_writable) {
        answer.verdict.push_back("All nodes are one ring and can write " +
                                 duration_text(*partition.all_writable) + " after the cut ends.");
        const auto wrote = [](const Side& side) { return side.quorate && side.writable; };
        if (std::ranges::count_if(partition.sides, wrote) > 1) {
            answer.verdict.emplace_back(
                "Only one side's files are kept. The other's acknowledged writes are undone and "
                "saved; see pvecm conflict.");
        }
    } else {
        answer.grade = report::Grade::kBad;
        answer.verdict.emplace_back("The cluster has not healed when the run ends.");
        if (partition.one_ring && partition.read_only == cfs::to_string(cfs::Obstacle::kConflict)) {
            answer.verdict.emplace_back(
                "Both sides have written, so the files stay read-only until you choose one.");
        }
    }
}

void judge_partition(const Partition& partition, report::Answer& answer) {
    std::vector<std::string> quorate;
    std::vector<std::string> others;
    for (const Side& side : partition.sides) {
        if (side.own_ring) {
            (side.quorate ? quorate : others).push_back(side.name);
        }
    }
    std::string headline;
    if (quorate.size() > 1) {
        answer.grade = report::Grade::kBad;
        headline =
            capitalised(listed(quorate)) + " have quorum at once: this cluster needs fencing.";
    } else if (quorate.size() == 1) {
        headline = capitalised(quorate.front()) + " keeps quorum.";
    } else if (others.size() == partition.sides.size()) {
        answer.grade = report::Grade::kWarning;
        headline = "No side keeps quorum.";
    } else {
        headline = "The cut ends before the cluster has split.";
    }
    answer.verdict = {headline};
    for (const Side& side : partition.sides) {
        answer.verdict.push_back(side_sentence(side, partition.all_writable.has_value()));
    }
    if (quorate.size() == 1 && partition.overlap > Duration{}) {
        answer.grade = report::Grade::kWarning;
        answer.verdict.push_back(
            "The side that loses still reports quorum for " + duration_text(partition.overlap) +
            " after the other can write. Only fencing keeps it from acting on that.");
    }
    if (partition.before.ring_changes > 0) {
        answer.grade = std::max(answer.grade, report::Grade::kWarning);
        answer.verdict.emplace_back("The ring also breaks without a cut; see totem-sim plan.");
    }
    judge_heal(partition, answer);
}

std::string votes_text(const Side& side) {
    return totem::text(
        "{}{}", side.votes,
        side.device_votes != 0 ? totem::text(" + {} (device)", side.device_votes) : "");
}

report::Section sides_section(const Cluster& cluster, const Partition& partition) {
    report::Section section{
        .heading = "The cut, " + duration_text(partition.cut.until - partition.cut.from) + " long",
        .table = {{"side", "nodes", "quorum", "votes", "leaves old ring after", "own ring after",
                   "cannot write for"},
                  {},
                  3}};
    for (const Side& side : partition.sides) {
        section.table.rows.push_back({side.name, ids_of(cluster, side.nodes),
                                      side.quorate ? "kept" : "lost", votes_text(side),
                                      time_or(side.notices), time_or(side.own_ring),
                                      duration_text(side.unwritable)});
    }
    return section;
}

std::vector<report::Figure> partition_figures(const Partition& partition) {
    constexpr std::size_t kSidesShown = 3;
    std::vector<report::Figure> figures;
    for (std::size_t i = 0; i < std::min(partition.sides.size(), kSidesShown); ++i) {
        const Side& side = partition.sides[i];
        figures.push_back({duration_text(side.unwritable), side.name + " cannot write"});
    }
    figures.push_back({time_or(partition.all_writable, "never"), "to heal after the cut ends"});
    if (partition.before.writes.p50) {
        figures.push_back({time_or(partition.before.writes.p50), "median write before the cut"});
    }
    return figures;
}

Json outcome_json(const Cluster& cluster, const Partition& partition) {
    Json json;
    for (const Side& side : partition.sides) {
        json["sides"].push_back({{"name", side.name},
                                 {"nodes", ids_json(cluster, side.nodes)},
                                 {"votes", side.votes},
                                 {"device_votes", side.device_votes},
                                 {"keeps_quorum", side.quorate},
                                 {"notices_s", seconds_json(side.notices)},
                                 {"own_ring_s", seconds_json(side.own_ring)},
                                 {"loses_quorum_s", seconds_json(side.loses_quorum)},
                                 {"writable_s", seconds_json(side.writable)},
                                 {"unwritable_s", seconds_json(side.unwritable)}});
    }
    json["heal"] = {{"one_ring_s", seconds_json(partition.one_ring)},
                    {"writable_s", seconds_json(partition.all_writable)}};
    return json;
}

Json partition_json(const Experiment& experiment, const std::vector<Partition>& runs) {
    Json json = opening_json("partition", experiment);
    json["cut_s"] = seconds_json(runs[0].cut.until - runs[0].cut.from);
    json["before"] = service_json(runs[0].before);
    json.update(outcome_json(experiment.cluster, runs[0]));
    json["other_seeds"] = Json::array();
    for (std::size_t i = 1; i < runs.size(); ++i) {
        json["other_seeds"].push_back(outcome_json(experiment.cluster, runs[i]));
    }
    return json;
}

report::Section before_section(const Partition& partition) {
    const std::size_t failures = partition.before.ring_changes;
    report::Section section{
        .heading = "The " + duration_text(partition.cut.from) + " before the cut",
        .paragraphs = {service_sentence(partition.before),
                       failures == 0 ? "There is no false failure."
                                     : "The ring breaks " + counted(failures, "time") + '.'}};
    std::erase(section.paragraphs, "");
    return section;
}

// What other seeds add to the verdict of the first.
void judge_seeds(const std::vector<Partition>& runs, report::Answer& answer) {
    std::vector<Duration> heals;
    for (const Partition& run : runs) {
        if (run.all_writable) {
            heals.push_back(*run.all_writable);
        }
    }
    if (heals.size() > 1) {
        answer.verdict.push_back("Over " + counted(runs.size(), "seed") + ", the heal takes from " +
                                 duration_text(std::ranges::min(heals)) + " to " +
                                 duration_text(std::ranges::max(heals)) + '.');
    }
    if (!heals.empty() && heals.size() < runs.size()) {
        answer.grade = report::Grade::kBad;
        answer.verdict.push_back("With " + counted(runs.size() - heals.size(), "seed") +
                                 ", the cluster has not healed when the run ends.");
    }
    const auto troubled =
        std::ranges::find_if(runs, [](const Partition& run) { return run.trouble.has_value(); });
    if (troubled != runs.end()) {
        overrule(answer, totem::text("{} The seed was {}.", troubled->trouble.value_or(""),
                                     troubled->seed));
    }
}

// Only the first run needs time before the cut, for its latencies.
std::vector<Experiment> with_more_seeds(const Experiment& first, std::uint32_t seeds) {
    std::vector<Experiment> experiments(seeds, first);
    const std::chrono::milliseconds hold{first.cluster.timers().hold};
    for (std::uint32_t i = 1; i < seeds; ++i) {
        const Duration at = first.timeline.front().at;
        // Spread over the time for which an idle ring holds the token.
        const Duration earlier = std::min<Duration>(at, kShortLeadIn + hold * i / seeds);
        for (Incident& incident : experiments[i].timeline) {
            incident.at = earlier;
        }
        experiments[i].length -= at - earlier;
        experiments[i].seed += i;
        experiments[i].cluster.files_follow_quorum = first.follows_quorum();
        experiments[i].compare = false;
    }
    return experiments;
}

ReplyOrError run_partition(const std::vector<Experiment>& experiments, unsigned jobs) {
    const Experiment& first = experiments.front();
    report::Answer answer;
    std::vector<Partition> runs;
    std::vector<WatchdogReport> watchdogs;
    const auto take = [&](std::size_t index, const Observation& seen) {
        runs.push_back(partition_of(experiments[index], seen));
        if (index == 0) {
            add_picture(answer, first, seen);
        }
        watchdogs.emplace_back(experiments[index], seen, "the cut");
    };
    if (const auto ran = run_all(experiments, jobs, take); !ran) {
        return std::unexpected{ran.error()};
    }
    answer.title = capitalised(describe(first.timeline.front(), first.cluster));
    answer.setup = setup_sentences(first);
    answer.setup.push_back(device_sentence(first));
    answer.setup.push_back(load_sentence(first));
    std::erase(answer.setup, "");
    answer.sections = {before_section(runs[0]), sides_section(first.cluster, runs[0])};
    answer.figures = partition_figures(runs[0]);
    judge_partition(runs[0], answer);
    judge_seeds(runs, answer);
    if (!runs[0].trouble) {
        watchdogs[0].add_to(answer);
        WatchdogReport::compare_seeds(watchdogs, answer);
        add_assumption(first, answer);
    }
    judge_provider(first.cluster, answer);
    Json json = partition_json(first, runs);
    json["ha"] = watchdogs[0].json();
    return make_reply(std::move(answer), std::move(json));
}

}  // namespace

ReplyOrError ask_partition(const Setup& setup, const PartitionQuestion& question, unsigned jobs) {
    auto experiment = make_experiment(setup);
    if (!experiment) {
        return std::unexpected{experiment.error()};
    }
    Split split{.sides = sites_of(experiment->cluster)};
    if (!question.split.empty()) {
        auto named = parse_split(experiment->cluster, question.split);
        if (!named) {
            return std::unexpected{"--split " + question.split + ": " + named.error()};
        }
        split = std::move(*named);
    } else if (split.sides.empty()) {
        return std::unexpected<std::string>{
            "say where the network splits, with --split 1,2/3,4,5 or --sites, or try --all"};
    }
    const Duration settles = settling_time(*experiment);
    const Duration lasts =
        question.lasts.value_or(std::max<Duration>(std::chrono::seconds{30}, settles));
    experiment->timeline = {{.kind = Incident::Kind::kPartition,
                             .at = question.after,
                             .lasts = lasts,
                             .sides = split.sides}};
    if (!split.without_device.empty()) {
        experiment->timeline.push_back({.kind = Incident::Kind::kDeviceCut,
                                        .at = question.after,
                                        .lasts = lasts,
                                        .nodes = split.without_device});
    }
    experiment->length = question.after + lasts + settles;
    const bool small = experiment->cluster.nodes.size() <= kSeveralSeedsNodesMax;
    return run_partition(
        with_more_seeds(*experiment, question.seeds.value_or(small ? kPartitionSeeds : 1)), jobs);
}

}  // namespace sim::ask
