// `totem-sim partition --all`: which splits and single failures leave no side, or two, with quorum.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "sim/ask/failures.h"
#include "sim/ask/picture.h"
#include "sim/ask/reply.h"
#include "sim/ask/watchdog.h"
#include "sim/ask/words.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

constexpr std::chrono::seconds kFailureAt{2};

// In the order of how bad they are.
enum class Ending : std::uint8_t { kWritable, kReadOnly, kNoQuorum, kTwoQuorate };

struct Case {
    std::string name{};
    std::vector<NodeList> quorate{};     // the rings with quorum at the end
    std::optional<Duration> writable{};  // until the one such ring could write
    Ending ending = Ending::kNoQuorum;
    Duration overlap{};  // before that, two sides had quorum for so long
};

Case case_of(const Incident& incident, const Observation& seen) {
    Case found{.name = incident.name};
    for (const auto& states : seen.nodes) {
        const NodeState& last = states.back();
        if (last.up && last.quorate && !std::ranges::contains(found.quorate, last.members)) {
            found.quorate.push_back(last.members);
        }
    }
    if (found.quorate.size() > 1) {
        found.ending = Ending::kTwoQuorate;
    } else if (found.quorate.size() == 1) {
        found.writable = time_until_writable(seen, found.quorate[0], {incident.at, seen.length});
        found.ending = found.writable ? Ending::kWritable : Ending::kReadOnly;
        found.overlap = time_with_two_quorums(seen);
    }
    return found;
}

std::vector<std::string> case_row(const Cluster& cluster, const Case& each) {
    std::vector<std::string> rings;
    rings.reserve(each.quorate.size());
    for (const NodeList& ring : each.quorate) {
        rings.push_back(ids_of(cluster, ring));
    }
    return {each.name, rings.empty() ? "none" : listed(rings)};
}

std::size_t count_ending(const std::vector<Case>& cases, Ending ending) {
    return static_cast<std::size_t>(std::ranges::count(cases, ending, &Case::ending));
}

void add_rows(const Cluster& cluster, const std::vector<Case>& cases, Ending ending,
              report::Section& section) {
    for (const Case& each : cases) {
        if (each.ending == ending) {
            section.table.rows.push_back(case_row(cluster, each));
        }
    }
}

std::vector<report::Section> case_sections(const Cluster& cluster, const std::vector<Case>& cases) {
    std::vector<report::Section> sections;
    for (const auto& [ending, heading] :
         {std::pair{Ending::kTwoQuorate, "Two sides have quorum at once"},
          {Ending::kNoQuorum, "No side has quorum"},
          {Ending::kReadOnly, "One side has quorum, but cannot write"}}) {
        report::Section section{.heading = heading,
                                .table = {{"case", "nodes with quorum"}, {}, 2}};
        add_rows(cluster, cases, ending, section);
        if (!section.table.rows.empty()) {
            sections.push_back(std::move(section));
        }
    }
    report::Section overlaps{.heading = "Two sides have quorum for a while",
                             .table = {{"case", "for"}, {}, 1}};
    for (const Case& each : cases) {
        if (each.overlap > Duration{}) {
            overlaps.table.rows.push_back({each.name, duration_text(each.overlap)});
        }
    }
    if (!overlaps.table.rows.empty()) {
        sections.insert(sections.begin(), std::move(overlaps));
    }
    return sections;
}

std::optional<Duration> longest_pause(const std::vector<Case>& cases) {
    return std::ranges::max_element(cases, {}, &Case::writable)->writable;
}

void judge_cases(const std::vector<Case>& cases, report::Answer& answer) {
    const std::size_t two = count_ending(cases, Ending::kTwoQuorate);
    const std::size_t none = count_ending(cases, Ending::kNoQuorum);
    const std::size_t read_only = count_ending(cases, Ending::kReadOnly);
    const std::size_t fine = count_ending(cases, Ending::kWritable);
    const auto in_cases = [&](std::size_t count) {
        return totem::text("In {} of {}, ", count, counted(cases.size(), "case"));
    };
    if (two > 0) {
        answer.verdict.push_back(in_cases(two) +
                                 "two sides have quorum: this cluster needs fencing.");
    }
    if (none > 0) {
        answer.verdict.push_back(in_cases(none) + "no side has quorum.");
    }
    if (read_only > 0) {
        answer.verdict.push_back(in_cases(read_only) + "the side with quorum cannot write files.");
    }
    if (fine > 0) {
        answer.verdict.push_back(in_cases(fine) +
                                 "exactly one side keeps quorum. It can write again " +
                                 "after at most " + time_or(longest_pause(cases)) + '.');
    }
    const auto overlaps = static_cast<std::size_t>(
        std::ranges::count_if(cases, [](const Case& each) { return each.overlap > Duration{}; }));
    if (overlaps > 0) {
        answer.verdict.push_back(
            in_cases(overlaps) + "the side that loses still reports quorum for up to " +
            duration_text(std::ranges::max(cases, {}, &Case::overlap).overlap) +
            " after the other can write. Only fencing keeps it from acting on that.");
    } else if (two == 0) {
        answer.verdict.emplace_back("Two sides never have quorum at once.");
    }
    const auto mild =
        fine == cases.size() && overlaps == 0 ? report::Grade::kGood : report::Grade::kWarning;
    answer.grade = two > 0 ? report::Grade::kBad : mild;
    answer.figures = {
        {std::to_string(cases.size()), "cases"},
        {std::to_string(none), "leave no side with quorum"},
        {std::to_string(two + overlaps),
         two == 0 && overlaps > 0 ? "give two sides quorum for a while" : "give two sides quorum"},
        {time_or(longest_pause(cases)), "longest failover"}};
}

Json cases_json(const Experiment& experiment, const std::vector<Case>& cases) {
    Json json = opening_json("partition --all", experiment);
    for (const Case& each : cases) {
        Json quorate = Json::array();
        for (const NodeList& ring : each.quorate) {
            quorate.push_back(ids_json(experiment.cluster, ring));
        }
        json["cases"].push_back({{"name", each.name},
                                 {"quorate", std::move(quorate)},
                                 {"writable_s", seconds_json(each.writable)},
                                 {"overlap_s", seconds_json(each.overlap)}});
    }
    return json;
}

std::string tried_sentence(const Cluster& cluster, std::size_t splits, std::size_t failures) {
    return "Tried " + counted(splits, "split") + " and " + counted(failures, "single failure") +
           (cluster.nodes.size() > kExhaustiveNodesMax
                ? "; each stands for all that differ only in nodes of the same site and votes."
                : ".");
}

std::vector<Experiment> one_run_each(Experiment base,
                                     const std::vector<std::vector<Incident>>& timelines) {
    base.workload.messages_per_second = 0;
    base.workload.writes_per_second = 0;
    base.workload.ha = false;
    base.length = kFailureAt + settling_time(base);
    std::vector<Experiment> experiments;
    experiments.reserve(timelines.size());
    for (const std::vector<Incident>& timeline : timelines) {
        base.timeline = timeline;
        for (Incident& incident : base.timeline) {
            incident.at = kFailureAt;
        }
        experiments.push_back(base);
    }
    return experiments;
}

}  // namespace

ReplyOrError ask_all_failures(const Setup& setup, unsigned jobs) {
    const auto base = make_experiment(setup);
    if (!base) {
        return std::unexpected{base.error()};
    }
    const Cluster& cluster = base->cluster;
    const auto splits = all_splits(cluster, kRunsMax);
    if (!splits) {
        return std::unexpected{
            totem::text("these nodes differ so much in sites and votes that --all needs over {} "
                        "runs; ask with --split",
                        kRunsMax)};
    }
    std::vector<std::vector<Incident>> timelines;
    const auto alone = [](const Incident& incident) { return std::vector{incident}; };
    std::ranges::transform(single_failures(cluster), std::back_inserter(timelines), alone);
    std::ranges::move(network_and_device_failures(cluster), std::back_inserter(timelines));
    std::ranges::move(isolations(cluster, *splits), std::back_inserter(timelines));
    report::Answer answer;
    answer.title = "Every split and every single failure";
    answer.setup = setup_sentences(*base);
    answer.setup.push_back(tried_sentence(cluster, splits->size(), timelines.size()));
    std::ranges::transform(*splits, std::back_inserter(timelines), alone);
    const std::vector<Experiment> experiments = one_run_each(*base, timelines);
    std::vector<Case> cases;
    std::optional<std::string> trouble;
    Ending worst = Ending::kWritable;
    const auto take = [&](std::size_t index, const Observation& seen) {
        const Case& each = cases.emplace_back(case_of(experiments[index].timeline.front(), seen));
        if (const auto found = trouble_with(seen); found && !trouble) {
            trouble = *found + " The case was: " + each.name + '.';
        }
        if (index == 0 || each.ending > worst) {
            worst = each.ending;
            add_picture(answer, experiments[index], seen, "The worst case: " + each.name);
        }
    };
    if (const auto ran = run_all(experiments, jobs, take); !ran) {
        return std::unexpected{ran.error()};
    }
    answer.sections = case_sections(cluster, cases);
    judge_cases(cases, answer);
    add_assumption(*base, answer);
    overrule(answer, trouble);
    judge_provider(cluster, answer);
    return make_reply(std::move(answer), cases_json(*base, cases));
}

}  // namespace sim::ask
