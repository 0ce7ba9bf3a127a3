// `totem-sim plan`: the timeouts to use and why, and whether failover fits a watchdog.
#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "sim/ask/picture.h"
#include "sim/ask/reply.h"
#include "sim/ask/timeouts.h"
#include "sim/ask/watchdog.h"
#include "sim/ask/words.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

using std::chrono::milliseconds;

constexpr std::chrono::seconds kPlanSteady{30};

// A set of timeouts, and how the cluster does with it.
struct Candidate {
    Experiment experiment{};
    Duration pause{};
    double false_failures = 0;      // a year
    Failover one{};                 // a node loses power
    std::optional<Failover> two{};  // and another, just before the new ring would form
    WatchdogReport watchdog{};      // of `one`

    // The new ring had formed, and waited for the quorum device.
    [[nodiscard]] bool waits_for_device() const {
        return !experiment.cluster.quorum.device.model.empty() && one.writable && one.new_ring &&
               *one.writable - *one.new_ring > std::chrono::seconds{1};
    }
    // How much longer the real device can take than the simulated one, which takes its mean time.
    [[nodiscard]] Duration spread() const {
        return waits_for_device() ? milliseconds{experiment.cluster.quorum.device.timeout} * 4 / 10
                                  : Duration{};
    }
};

struct Plan {
    PlanQuestion question{};
    Rotation rotation{};
    Candidate present{};
    Candidate recommended{};

    [[nodiscard]] Duration watchdog() const { return present.experiment.watchdog; }
    // The watchdog was last fed some time before the failure, and is fed again some time after.
    [[nodiscard]] Duration budget() const { return watchdog() * 3 / 4; }
    [[nodiscard]] bool fits(const Candidate& candidate) const {
        return candidate.one.writable && *candidate.one.writable + candidate.spread() <= budget();
    }
    [[nodiscard]] bool stable(const Candidate& candidate) const {
        return candidate.false_failures < 1 && candidate.one.before.ring_changes == 0;
    }
};

// Nothing if the nodes that would be left have no majority.
std::optional<Experiment> with_second_failure(Experiment experiment) {
    const auto timers = experiment.cluster.timers();
    Incident& first = experiment.timeline.front();
    first.at = std::chrono::seconds{1};
    Incident second = first;
    second.nodes = {all_but(experiment.cluster, first.nodes).back()};
    std::int64_t lead = 0;  // of the votes that are left over those that are gone
    for (const std::uint32_t node : experiment.cluster.everybody()) {
        const std::int64_t votes = experiment.cluster.nodes[node].votes;
        lead += node == first.nodes[0] || node == second.nodes[0] ? -votes : votes;
    }
    // An idle ring may have held the token before the first failure, and notices so much sooner.
    const Duration by_totem = milliseconds{timers.token - std::min(timers.hold, timers.token)} +
                              milliseconds{timers.consensus} * 9 / 10;
    second.at += timers.detection != 0 ? milliseconds{timers.detection} : by_totem;
    experiment.length = second.at + settling_time(experiment);
    experiment.timeline.push_back(second);
    return lead > 0 ? std::optional(std::move(experiment)) : std::nullopt;
}

std::string how_often(double a_year) {
    constexpr std::array<std::pair<double, const char*>, 4> kUnits{{{365.25, "day"},
                                                                    {365.25 * 24, "hour"},
                                                                    {365.25 * 24 * 60, "minute"},
                                                                    {31'557'600, "second"}}};
    if (a_year < 1) {
        return "under 1 a year";
    }
    for (const auto& [in_a_year, unit] : kUnits) {
        if (in_a_year / a_year >= 2) {
            return "1 in " + counted(static_cast<std::uint64_t>(in_a_year / a_year), unit);
        }
    }
    return "all the time";
}

// A corosync or an older totemd in the ring leaves it to Totem's own timers. A quorum device takes
// as long as ever.
Duration mixed_failover(const Candidate& candidate) {
    const auto timers = candidate.experiment.cluster.timers();
    const Duration device =
        candidate.waits_for_device() ? candidate.one.writable.value_or(Duration{}) : Duration{};
    return std::max<Duration>(milliseconds{timers.token} + milliseconds{timers.consensus}, device);
}

// The options of the present configuration that would override what follows from the token timeout.
std::vector<std::string> lines_to_remove(const Plan& plan) {
    const totem::config::TotemTimers& given = plan.present.experiment.cluster.totem.timers;
    std::vector<std::string> names;
    for (const auto& [value, name] : {std::pair{given.consensus, "consensus"},
                                      {given.token_retransmit, "token_retransmit"},
                                      {given.hold, "hold"}}) {
        if (value != 0) {
            names.emplace_back(name);
        }
    }
    return names;
}

report::Section recommendation_section(const Plan& plan) {
    const totem::config::TotemTimers& timers = plan.recommended.experiment.cluster.totem.timers;
    const std::string retransmits = std::to_string(timers.token_retransmits_before_loss);
    const double loss = *std::ranges::max_element(plan.rotation.losses);
    const std::string lossy =
        "a hop loses up to " +
        percent_text(static_cast<std::uint32_t>(std::lround(loss * kAllLost)));
    report::Section section{.heading = "Recommended, in the section totem of corosync.conf",
                            .code = totem::text("token: {}\n"
                                                "token_coefficient: {}\n"
                                                "token_retransmits_before_loss_const: {}\n"
                                                "fast_exclusion: {}",
                                                timers.token, timers.token_coefficient, retransmits,
                                                timers.fast_exclusion ? "yes\n" : "no\n")};
    section.paragraphs = {
        "Why this token: a host may stall for " + duration_text(plan.question.pause) +
            " (--pause), which must neither exclude it nor let the token time out.",
        !timers.fast_exclusion ? "Fast exclusion stays off, as you asked."
                               : "Why fast exclusion: a silent node is then excluded after that "
                                 "token time, whatever the "
                                 "size "
                                 "of the cluster. Without the line, a large token_coefficient "
                                 "would switch it off. Leave "
                                 "the line out under Pacemaker, sbd or dlm: they cannot undo the "
                                 "loss of quorum that a "
                                 "stall then causes.",
        "Why this coefficient, which is added for each node beyond two: the token goes round in " +
            duration_text(plan.rotation.time) + ". Two such rotations, with " +
            duration_text(kSchedulingAllowance) +
            " more for each node, must fit before it is resent. The whole timeout must also "
            "outlast the stall.",
        "Why " + retransmits + " retransmits: " +
            (loss == 0 ? "the links lose nothing, so the default is enough."
                       : lossy + ". " +
                             (mixed_failures_a_year(plan.recommended.experiment.cluster.timers(),
                                                    plan.rotation) < 1 &&
                                      plan.recommended.false_failures < 1
                                  ? "With these, that breaks the ring less than once a year, even "
                                    "with a corosync in it."
                                  : "More would only lengthen the failover."))};
    if (const auto names = lines_to_remove(plan); !names.empty()) {
        section.paragraphs.push_back("Remove " + listed(names) +
                                     ", which would override what follows from the token timeout.");
    }
    return section;
}

std::string watchdog_sentence(const Plan& plan, const Candidate& candidate) {
    const Duration takes = candidate.one.writable.value_or(Duration{});
    const std::string watchdog = "a watchdog of " + duration_text(plan.watchdog());
    const Duration most = takes + candidate.spread();
    const std::string text = "failover takes " + duration_text(takes) +
                             (most > takes ? " (at worst " + duration_text(most) + ')' : "");
    if (plan.fits(candidate)) {
        return text + ", which fits " + watchdog + '.';
    }
    return most > plan.watchdog() ? text + ", so " + watchdog + " would reset healthy nodes."
                                  : text + ", too close to " + watchdog + "; stay below " +
                                        duration_text(plan.budget()) + '.';
}

std::vector<std::string> weaknesses(const Plan& plan) {
    std::vector<std::string> found;
    if (plan.present.pause < plan.question.pause) {
        found.push_back("A host that stalls for " + duration_text(plan.question.pause) +
                        " can break the ring.");
    }
    if (!plan.stable(plan.present)) {
        found.emplace_back(
            "On these links, the ring would break now and then without any failure.");
    }
    const auto& two = plan.present.two;
    if (two && two->writable > plan.watchdog() && plan.fits(plan.present)) {
        found.emplace_back("If a second node fails during a failover, the watchdog would expire.");
    }
    return found;
}

// The present timeouts have no weakness, and others would save less than a second.
bool keeps_settings(const Plan& plan) {
    return plan.fits(plan.present) && weaknesses(plan).empty() &&
           plan.present.one.writable <
               plan.recommended.one.writable.value_or(plan.watchdog()) + std::chrono::seconds{1};
}

report::Section comparison_section(const Plan& plan) {
    report::Section section{
        .table = {{"", "now", keeps_settings(plan) ? "tightest" : "recommended"}, {}, 1}};
    const auto row = [&](const std::string& name, const auto& cell) {
        section.table.rows.push_back({name, cell(plan.present), cell(plan.recommended)});
    };
    const auto timer = [](std::uint32_t totem::config::EffectiveTimers::*field) {
        return [field](const Candidate& each) {
            return duration_text(milliseconds{each.experiment.cluster.timers().*field});
        };
    };
    row("token timeout", timer(&totem::config::EffectiveTimers::token));
    row("consensus timeout", timer(&totem::config::EffectiveTimers::consensus));
    row("fast exclusion after", [](const Candidate& each) {
        const milliseconds detection{each.experiment.cluster.timers().detection};
        return detection.count() == 0 ? "off" : duration_text(detection);
    });
    row("longest harmless pause of a host",
        [](const Candidate& each) { return duration_text(each.pause); });
    row("false failures from loss, estimated",
        [](const Candidate& each) { return how_often(each.false_failures); });
    row("false failures in " + duration_text(kPlanSteady) + ", simulated",
        [](const Candidate& each) { return std::to_string(each.one.before.ring_changes); });
    row("file write, p99",
        [](const Candidate& each) { return time_or(each.one.before.writes.p99); });
    row("failover after a node fails",
        [](const Candidate& each) { return failover_text(each.one); });
    if (plan.present.two) {
        row("if a second fails meanwhile",
            [](const Candidate& each) { return failover_text(each.two.value_or(Failover{})); });
    }
    row("failover beside a corosync, estimated",
        [](const Candidate& each) { return duration_text(mixed_failover(each)); });
    return section;
}

std::string remedy(const Plan& plan) {
    const Candidate& better = plan.recommended;
    if (!plan.stable(better) || !better.waits_for_device()) {
        return "Improve the links, or allow a shorter --pause or a longer --watchdog.";
    }
    return "The new ring forms after " + time_or(better.one.new_ring) +
           ", and then waits for the quorum device to give up the dead node. Lower "
           "quorum.device.timeout, or allow a longer --watchdog.";
}

void judge_plan(const Plan& plan, report::Answer& answer) {
    const Candidate& now = plan.present;
    const Candidate& better = plan.recommended;
    answer.grade = report::Grade::kBad;
    if (!now.one.writable && !better.one.writable) {
        answer.verdict = {
            "No timeouts fit a watchdog: when the first node fails, the others cannot write.",
            now.one.new_ring && !now.one.read_only.empty()
                ? "Their files are read-only (" + now.one.read_only +
                      "). Add a node or a quorum device."
                : "They do not become one writable ring in time; totem-sim partition shows more."};
        return;
    }
    answer.verdict = {now.one.writable
                          ? "With the present timeouts, " + watchdog_sentence(plan, now)
                          : "With the present timeouts, no failover succeeds."};
    const std::vector<std::string> weak = weaknesses(plan);
    answer.verdict.insert(answer.verdict.end(), weak.begin(), weak.end());
    if (plan.fits(now)) {
        answer.grade = weak.empty() ? report::Grade::kGood : report::Grade::kWarning;
    }
    if (keeps_settings(plan)) {
        answer.verdict.emplace_back("Keep your settings.");
    } else if (answer.grade == report::Grade::kGood) {
        answer.verdict.push_back("You can keep them. With the recommended ones it takes " +
                                 time_or(better.one.writable, "longer") + '.');
    } else if (plan.fits(better) && plan.stable(better)) {
        answer.verdict.push_back("Use the recommended timeouts: " +
                                 watchdog_sentence(plan, better));
    } else {
        answer.grade = report::Grade::kBad;
        answer.verdict.push_back("The recommended timeouts are not enough either. " + remedy(plan));
    }
}

report::Plot failover_plot(const Plan& plan) {
    report::Plot plot{.kind = report::Plot::Kind::kBars,
                      .title = "Time until the other nodes can write again",
                      .x_title = "seconds",
                      .marks = {{in_seconds(plan.budget()), "stay below"},
                                {in_seconds(plan.watchdog()), "watchdog"}}};
    const auto bar = [&](const std::string& name, const std::optional<Failover>& failover,
                         std::size_t colour) {
        if (failover && failover->writable) {
            plot.series.push_back({name, {{in_seconds(*failover->writable), 0}}, colour});
        }
    };
    bar("now: a node fails", plan.present.one, 5);
    bar("now: a second fails meanwhile", plan.present.two, 5);
    if (keeps_settings(plan)) {
        return plot;
    }
    bar("recommended: a node fails", plan.recommended.one, 0);
    bar("recommended: a second fails meanwhile", plan.recommended.two, 0);
    return plot;
}

Json candidate_json(const Plan& plan, const Candidate& candidate) {
    const Cluster& cluster = candidate.experiment.cluster;
    const auto timers = cluster.timers();
    return {{"token_ms", timers.token},
            {"consensus_ms", timers.consensus},
            {"token_retransmit_ms", timers.token_retransmit},
            {"fast_exclusion_ms", timers.detection},
            {"pause_survived_s", seconds_json(candidate.pause)},
            {"false_failures_a_year", candidate.false_failures},
            {"steady", service_json(candidate.one.before)},
            {"failover_s", seconds_json(candidate.one.writable)},
            {"double_failover_s", seconds_json(candidate.two.value_or(Failover{}).writable)},
            {"mixed_failover_s", seconds_json(mixed_failover(candidate))},
            {"fits_watchdog", plan.fits(candidate)},
            {"ha", candidate.watchdog.json()}};
}

Json plan_json(const Plan& plan) {
    const totem::config::TotemTimers& timers = plan.recommended.experiment.cluster.totem.timers;
    Json json = opening_json("plan", plan.present.experiment);
    json["watchdog_s"] = seconds_json(plan.watchdog());
    json["rotation_ms"] = milliseconds_json(plan.rotation.time);
    json["set"] = {{"token", timers.token},
                   {"token_coefficient", timers.token_coefficient},
                   {"token_retransmits_before_loss_const", timers.token_retransmits_before_loss},
                   {"fast_exclusion", timers.fast_exclusion ? "yes" : "no"}};
    json["keep"] = keeps_settings(plan);
    json["remove"] = lines_to_remove(plan);
    json["present"] = candidate_json(plan, plan.present);
    json["recommended"] = candidate_json(plan, plan.recommended);
    return json;
}

// Fills in the rest of both candidates, and draws the present one's failover.
totem::Result<void> try_candidates(Plan& plan, report::Answer& answer, unsigned jobs) {
    std::vector<Experiment> experiments;
    std::vector<Failover*> results;
    for (Candidate* candidate : {&plan.present, &plan.recommended}) {
        const auto timers = candidate->experiment.cluster.timers();
        candidate->pause = pause_survived(timers, plan.rotation);
        candidate->false_failures = false_failures_a_year(timers, plan.rotation);
        experiments.push_back(with_failover(candidate->experiment, kPlanSteady));
        results.push_back(&candidate->one);
        if (auto twice = with_second_failure(experiments.back())) {
            experiments.push_back(std::move(*twice));
            results.push_back(&candidate->two.emplace());
        }
    }
    return run_all(experiments, jobs, [&](std::size_t index, const Observation& seen) {
        *results[index] = failover_of(experiments[index], seen);
        Candidate& candidate = index == 0 ? plan.present : plan.recommended;
        if (results[index] == &candidate.one) {
            candidate.watchdog = {experiments[index], seen, "the failure"};
        }
        if (index == 0) {
            add_picture(answer, experiments[0], seen, "A failover with the present timeouts");
        }
    });
}

}  // namespace

ReplyOrError ask_plan(const Setup& setup, const PlanQuestion& question, unsigned jobs) {
    const auto base = make_experiment(setup);
    if (!base) {
        return std::unexpected{base.error()};
    }
    Plan plan{question, rotation_of(*base)};
    plan.present.experiment = plan.recommended.experiment = *base;
    plan.recommended.experiment.cluster.totem.timers =
        recommended_timers(base->cluster, plan.rotation, question.pause);
    plan.recommended.experiment.cluster.totem.timers.fast_exclusion =
        setup.fast_exclusion.value_or(true);
    report::Answer answer;
    if (const auto tried = try_candidates(plan, answer, jobs); !tried) {
        return std::unexpected{tried.error()};
    }
    answer.title = "Timeouts for " + counted(base->cluster.nodes.size(), "node");
    answer.setup = setup_sentences(*base);
    answer.sections = {comparison_section(plan)};
    if (!keeps_settings(plan)) {
        answer.sections.push_back(recommendation_section(plan));
    }
    answer.figures = {
        {failover_text(plan.present.one), "failover now"},
        {failover_text(plan.recommended.one),
         keeps_settings(plan) ? "with the tightest timeouts" : "failover as recommended"},
        {duration_text(plan.watchdog()), "watchdog"},
        {duration_text(plan.rotation.time), "one rotation of the token"}};
    if (report::Plot plot = failover_plot(plan); !plot.series.empty()) {
        answer.plots.push_back(std::move(plot));
    }
    judge_plan(plan, answer);
    const std::string advice = answer.verdict.back();  // stays the last sentence
    answer.verdict.pop_back();
    if (plan.watchdog() < kWatchdog && plan.fits(plan.present) && plan.present.watchdog.resets()) {
        answer.verdict.push_back(
            "This assumes that the watchdog is fed at least every " +
            duration_text(plan.watchdog() - plan.budget()) +
            ". It is no verdict on Proxmox VE's HA, which feeds a watchdog of 60 s every 10 s.");
    } else {
        plan.present.watchdog.add_to(answer);
    }
    add_assumption(*base, answer);
    answer.verdict.push_back(advice);
    for (const Candidate* candidate : {&plan.recommended, &plan.present}) {
        overrule(answer, candidate->two.value_or(Failover{}).violation);
        overrule(answer, candidate->one.violation);
    }
    return make_reply(std::move(answer), plan_json(plan));
}

}  // namespace sim::ask
