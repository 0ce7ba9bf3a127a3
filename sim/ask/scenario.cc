// `totem-sim run FILE` for a scenario that a person wrote: what happened, and whether as expected.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "sim/ask/picture.h"
#include "sim/ask/reply.h"
#include "sim/ask/watchdog.h"
#include "sim/ask/words.h"
#include "sim/experiment/scenario_file.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

constexpr std::size_t kEventsShown = 30;

using Events = std::multimap<Duration, std::string>;

// Quorum is decided a moment after a ring has formed, and its members learn of it within one.
constexpr std::chrono::milliseconds kMoment{500};

struct QuorumChange {
    Duration at{};
    bool gained = false;
    std::uint64_t ring = 0;
    NodeList nodes{};
};

void add_change(std::uint32_t node, const NodeState& state, std::vector<QuorumChange>& changes) {
    const auto same = std::ranges::find_if(changes, [&](const QuorumChange& each) {
        return each.gained == state.quorate && each.ring == state.ring &&
               std::chrono::abs(each.at - state.at) <= kMoment && each.nodes.back() != node;
    });
    if (same == changes.end()) {
        changes.push_back({state.at, state.quorate, state.ring, {node}});
    } else {
        same->at = std::min(same->at, state.at);
        same->nodes.push_back(node);
    }
}

// A ring is listed once, as its first member has it. A later change of quorum is each node's own.
void add_events_of(std::uint32_t node, const Cluster& cluster, const std::vector<NodeState>& states,
                   Events& events, std::vector<QuorumChange>& changes) {
    std::optional<Duration> formed;
    auto line = events.end();
    for (std::size_t i = 1; i < states.size(); ++i) {
        const NodeState& before = states[i - 1];
        const NodeState& state = states[i];
        if (!state.operational || state.members.empty()) {
            continue;
        }
        if (state.ring != before.ring || !before.operational) {
            formed = state.at;
            line = state.members.front() == node ? events.emplace(state.at, "") : events.end();
        }
        const bool later = !formed || state.at > *formed + kMoment;
        if (later && state.quorate != before.quorate) {
            add_change(node, state, changes);
        } else if (!later && line != events.end()) {
            line->second = "new ring: " + cluster.describe(state.members);
            line->second += state.quorate ? ", with quorum" : ", without quorum";
        }
    }
}

void add_quarantines(const std::string& name, const std::vector<NodeState>& states,
                     Events& events) {
    for (std::size_t i = 1; i < states.size(); ++i) {
        if (states[i].quarantined != states[i - 1].quarantined) {
            events.emplace(
                states[i].at,
                (states[i].quarantined ? "quarantine begins: " : "quarantine ends: ") + name);
        }
    }
}

report::Section events_section(const Cluster& cluster, const Observation& seen) {
    Events events;
    for (const Span& span : seen.spans) {
        if (span.from < seen.length) {
            events.emplace(span.from, span.label);
        }
        if (span.until > span.from && span.until < seen.length) {
            events.emplace(span.until, "end of: " + span.label);
        }
    }
    std::vector<QuorumChange> changes;
    for (const std::uint32_t node : cluster.everybody()) {
        add_events_of(node, cluster, seen.nodes[node], events, changes);
        add_quarantines(cluster.nodes[node].name, seen.nodes[node], events);
    }
    for (const QuorumChange& change : changes) {
        events.emplace(change.at, (change.gained ? "quorum gained: " : "quorum lost: ") +
                                      cluster.describe(change.nodes));
    }
    report::Section section{.heading = "What happened", .table = {{"at", "event"}, {}, 2}};
    for (const auto& [at, text] : events) {
        if (section.table.rows.size() < kEventsShown) {
            const auto hundredths = at / std::chrono::milliseconds{10};
            section.table.rows.push_back(
                {totem::text("{}.{} s", hundredths / 100,
                             std::to_string(100 + hundredths % 100).substr(1)),
                 text});
        }
    }
    if (events.size() > kEventsShown) {
        section.paragraphs = {
            totem::text("And {} more; --log prints all.", events.size() - kEventsShown)};
    } else if (events.empty()) {
        section.paragraphs = {"The ring of all nodes held throughout."};
    }
    return section;
}

Duration time_without_quorum(const Observation& seen, const NodeList& nodes) {
    return time_without(seen, nodes, {{}, seen.length}, &NodeState::quorate);
}

Duration time_unwritable(const Observation& seen, const NodeList& nodes) {
    return time_without(seen, nodes, {{}, seen.length}, &NodeState::writable);
}

Duration time_in_quarantine(const Observation& seen, const NodeList& nodes) {
    return time_without(seen, nodes, {{}, seen.length},
                        [](const NodeState& state) { return !state.quarantined; });
}

std::vector<std::uint64_t> rings_of(const Observation& seen, std::uint32_t node) {
    std::vector<std::uint64_t> rings;
    for (const NodeState& state : seen.nodes[node]) {
        rings.push_back(state.ring);
    }
    rings.erase(std::ranges::unique(rings).begin(), rings.end());
    return rings;
}

// They went through the same rings, and could not write at about the same times.
bool fared_alike(const Observation& seen, std::uint32_t a, std::uint32_t b) {
    const Duration least = std::min(time_unwritable(seen, {a}), time_unwritable(seen, {b}));
    return rings_of(seen, a) == rings_of(seen, b) &&
           time_unwritable(seen, {a, b}) <= least + least / 10 + std::chrono::milliseconds{100};
}

report::Section outages_section(const Experiment& experiment, const Observation& seen) {
    std::vector<NodeList> groups;
    for (const std::uint32_t node : experiment.cluster.everybody()) {
        const auto group = std::ranges::find_if(
            groups, [&](const NodeList& each) { return fared_alike(seen, each.front(), node); });
        (group == groups.end() ? groups.emplace_back() : *group).push_back(node);
    }
    report::Section section{.heading = "Over the whole " + duration_text(seen.length),
                            .table = {{"nodes", "without quorum", "cannot write"}, {}, 1}};
    const auto text = [](Duration time) {
        return time > Duration{} ? duration_text(time) : "never";
    };
    const bool quarantine = time_in_quarantine(seen, experiment.cluster.everybody()) > Duration{};
    if (quarantine) {
        section.table.header.emplace_back("in quarantine");
    }
    for (const NodeList& nodes : groups) {
        section.table.rows.push_back(
            {experiment.cluster.describe(nodes), text(time_without_quorum(seen, nodes)),
             experiment.workload.files ? text(time_unwritable(seen, nodes)) : "-"});
        if (quarantine) {
            section.table.rows.back().push_back(text(time_in_quarantine(seen, nodes)));
        }
    }
    section.paragraphs = {service_sentence(service_during(seen, {{}, seen.length}))};
    std::erase(section.paragraphs, "");
    return section;
}

// It names what was checked, since a run that passes may still have stopped all writes.
std::string all_clear(const Experiment& experiment) {
    const std::size_t all = experiment.expectations.size();
    const std::string met = all == 1 ? "the expectation is met, and "
                                     : "all " + counted(all, "expectation") + " are met, and ";
    const bool files = experiment.workload.files && !experiment.cluster.pmxcfs;
    return (all == 0 ? "" : met) + "the safety checks of message order, membership" +
           (files ? ", quorum and files" : " and quorum") + " found no violation.";
}

void judge_run(const Experiment& experiment, const Observation& seen, report::Answer& answer) {
    report::Section section{.heading = "Expectations"};
    std::vector<std::string> missed;
    for (const ExpectationResult& each : seen.expectations) {
        const std::string line = each.text + (each.detail.empty() ? "" : " (" + each.detail + ')');
        section.paragraphs.push_back((each.met ? "Met: " : "Not met: ") + line + '.');
        if (!each.met) {
            missed.push_back(section.paragraphs.back());
        }
    }
    const std::size_t all = seen.expectations.size();
    if (all > 0) {
        answer.sections.push_back(std::move(section));
    }
    if (missed.empty()) {
        answer.verdict = {capitalised(all_clear(experiment))};
    } else {
        answer.grade = report::Grade::kBad;
        answer.verdict = {
            totem::text("Failed: {} of {} not met.", missed.size(), counted(all, "expectation"))};
    }
    if (seen.violation) {
        overrule(answer, trouble_with(seen));
    } else if (!seen.formed) {
        answer.grade = std::max(answer.grade, report::Grade::kWarning);
        answer.verdict.emplace(missed.empty() ? answer.verdict.begin() : answer.verdict.end(),
                               "The nodes were not one writable ring when the timeline began.");
    }
}

report::Answer run_answer(const Experiment& experiment, const Observation& seen) {
    report::Answer answer;
    answer.title = experiment.title;
    answer.setup = setup_sentences(experiment, /*in_scenario=*/true);
    answer.setup.push_back(load_sentence(experiment));
    answer.sections = {events_section(experiment.cluster, seen), outages_section(experiment, seen)};
    const Service service = service_during(seen, {{}, seen.length});
    answer.figures = {{std::to_string(service.ring_changes), "ring changes"},
                      {time_or(service.delivery.p50), "median delivery"},
                      {time_or(service.writes.p50), "median write"},
                      {std::to_string(service.failed_writes), "failed writes"}};
    judge_run(experiment, seen, answer);
    add_picture(answer, experiment, seen);
    return answer;
}

Json run_json(const Experiment& experiment, const Observation& seen,
              const WatchdogReport& watchdog) {
    Json json{{"seed", experiment.seed},
              {"passed", seen.passed()},
              {"formed", seen.formed},
              {"length_s", seconds_json(seen.length)},
              {"service", service_json(service_during(seen, {{}, seen.length}))},
              {"ha", watchdog.json()},
              {"violation", nullptr},
              {"expectations", Json::array()}};
    if (seen.violation) {
        json["violation"] = {{"property", seen.violation->id},
                             {"at_s", seconds_json(seen.violation->at)},
                             {"text", seen.violation->text}};
    }
    for (const ExpectationResult& each : seen.expectations) {
        json["expectations"].push_back({{"text", each.text},
                                        {"met", each.met},
                                        {"measured_s", seconds_json(each.measured)},
                                        {"detail", each.detail}});
    }
    for (const std::uint32_t node : experiment.cluster.everybody()) {
        json["nodes"].push_back(
            {{"id", experiment.cluster.nodes[node].id},
             {"without_quorum_s", seconds_json(time_without_quorum(seen, {node}))},
             {"quarantined_s", seconds_json(time_in_quarantine(seen, {node}))},
             {"unwritable_s",
              experiment.workload.files ? seconds_json(time_unwritable(seen, {node})) : Json()}});
    }
    return json;
}

bool is_chancy(const Incident& incident) {
    using Kind = Incident::Kind;
    return incident.every || incident.kind == Kind::kFlap || incident.kind == Kind::kDegrade ||
           incident.kind == Kind::kDiskStall;
}

// The runs of one file with several seeds. The first that failed, or else the first with a reset,
// or else the first, is told in full.
class Runs {
  public:
    explicit Runs(const Experiment& first)
        : first_(&first),
          json_(opening_json("run", first)),
          by_chance_(first.workload.runs_ha() && std::ranges::any_of(first.timeline, is_chancy)) {}

    void add(const Experiment& experiment, const Observation& seen, const Replay& replay) {
        WatchdogReport& watchdog = watchdogs_.emplace_back(experiment, seen);
        watchdog.follow_resets(experiment, seen, replay);
        const int resets = (watchdog.resets() ? 1 : 0) + (watchdog.reset_nodes().empty() ? 0 : 1);
        const bool first_reset = resets > std::exchange(resets_, std::max(resets_, resets));
        if (seeds_.rows.empty() || ((!seen.passed() || first_reset) && failed_ == 0)) {
            answer_ = run_answer(experiment, seen);
            told_watchdog_ = seen.violation ? WatchdogReport() : watchdog;
            told_ = experiment.seed;
        }
        failed_ += seen.passed() ? 0U : 1U;
        const Service service = service_during(seen, {{}, seen.length});
        seeds_.rows.push_back({std::to_string(experiment.seed), seen.passed() ? "passed" : "failed",
                               std::to_string(service.ring_changes), time_or(service.delivery.p99),
                               time_or(service.writes.p99), watchdog.cell()});
        json_["runs"].push_back(run_json(experiment, seen, watchdog));
    }

    Reply reply() {
        const std::size_t runs = seeds_.rows.size();
        if (runs > 1 && failed_ == 0) {
            answer_.verdict.back() = "In all " + counted(runs, "run") + ", " + all_clear(*first_);
        } else if (runs > 1) {
            answer_.verdict.insert(answer_.verdict.begin(),
                                   totem::text("{} of {} failed, first seed {}.", failed_,
                                               counted(runs, "run"), told_));
        }
        told_watchdog_.add_to(answer_);
        add_assumption(*first_, answer_);
        if (runs > 1) {
            answer_.setup.push_back(totem::text("The details are those of seed {}.", told_));
            answer_.sections.push_back({.heading = "All " + counted(runs, "run"), .table = seeds_});
            WatchdogReport::compare_seeds(watchdogs_, answer_);
        } else if (by_chance_) {
            answer_.verdict.emplace_back(
                "This is one seed. Where faults repeat, links are poor or disks stall, the verdict "
                "on HA can differ between seeds: try --seeds 10.");
        }
        return make_reply(std::move(answer_), std::move(json_));
    }

  private:
    const Experiment* first_;
    Json json_;
    bool by_chance_;
    std::vector<WatchdogReport> watchdogs_;
    report::Answer answer_;
    report::Table seeds_{
        {"seed", "result", "ring changes", "delivery p99", "write p99", "longest gap"}, {}, 2};
    std::uint64_t told_ = 0;
    WatchdogReport told_watchdog_;
    std::size_t failed_ = 0;
    int resets_ = 0;  // the worst so far: 1 if a node is stuck, 2 if one is reset
};

}  // namespace

ReplyOrError ask_scenario(const ScenarioQuestion& question, unsigned jobs) {
    auto first = load_experiment(question.path);
    if (!first) {
        return std::unexpected{first.error()};
    }
    if (question.seeds > kRunsMax) {
        return std::unexpected{totem::text("--seeds: at most {} for such a file", kRunsMax)};
    }
    first->seed = question.seed.value_or(first->seed);
    first->title = first->title.empty() ? question.path : first->title;
    first->watchdog = question.watchdog;
    first->compare = question.compare;
    if (question.files_follow_quorum) {
        first->cluster.files_follow_quorum = question.files_follow_quorum;
    }
    if (const auto checked = check_experiment(*first); !checked) {
        return std::unexpected{question.path + ": " + checked.error()};
    }
    std::vector<Experiment> experiments(question.seeds, *first);
    for (std::size_t i = 0; i < experiments.size(); ++i) {
        experiments[i].seed += i;
    }
    Runs runs(*first);
    ProgressLine progress(experiments.size());
    const Replay replay = [&progress](const Experiment& again) {
        progress.add_run();
        return run_experiment(again, {.progress = progress.follow_run()});
    };
    const auto log = [&](const std::string& line) {
        progress.clear();
        question.log(line);
    };
    const auto take = [&](std::size_t i, const Observation& seen) {
        runs.add(experiments[i], seen, replay);
    };
    if (question.log) {
        for (std::size_t i = 0; i < experiments.size(); ++i) {
            take(i,
                 run_experiment(experiments[i], {.progress = progress.follow_run(), .log = log}));
        }
    } else if (const auto ran = run_all(experiments, jobs, take, progress); !ran) {
        return std::unexpected{ran.error()};
    }
    return runs.reply();
}

}  // namespace sim::ask
