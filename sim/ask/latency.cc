// `totem-sim latency`: how a cluster serves over a sweep of link latency, loss and size.
#include <algorithm>
#include <cmath>
#include <iterator>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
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

using std::chrono::microseconds;

// Proxmox VE's manual asks for a round trip of at most 2 ms, and so does pvecm preflight.
constexpr Duration kRuleOneWay = std::chrono::milliseconds{1};
constexpr std::uint32_t kFloodBytes = 1024;
constexpr std::uint32_t kFloodInFlight = 32;  // of each node

struct Cell {
    std::size_t nodes = 0;
    std::uint32_t loss_ppm = 0;
    Duration latency{};
    std::optional<Duration> jitter{};
    std::optional<Duration> token{};
    std::string name{};  // all but its latency
    Failover failover{};
    double throughput = 0;  // messages a second
    WatchdogReport watchdog{};
    std::optional<Service> peer{};  // with --compare, the model's before the failover

    [[nodiscard]] bool stable() const {
        return failover.formed && failover.before.ring_changes == 0;
    }
    [[nodiscard]] std::string round_trip() const { return duration_text(2 * latency); }
};

struct Sweep {
    LatencyQuestion question{};
    std::vector<Cell> cells{};       // by size, token, jitter, loss, and last latency
    std::vector<Experiment> runs{};  // of each cell: a failover, then a flood
};

template <typename T>
void sort_or_default(std::vector<T>& values, const std::vector<T>& otherwise) {
    const std::vector<T>& source = values.empty() ? otherwise : values;
    const std::set<T> distinct(source.begin(), source.end());
    values.assign(distinct.begin(), distinct.end());
}

// Long enough for some hundred hops of the token, and on lossy links for some losses of it.
Experiment with_flood(Experiment experiment) {
    const Rotation rotation = rotation_of(experiment);
    const Duration each = mean_rotation(experiment.cluster.timers(), rotation);
    const std::int64_t hops = each > rotation.time ? 1500 : 300;
    const std::int64_t rotations = std::max<std::int64_t>(hops / std::ssize(rotation.losses), 10);
    experiment.length =
        std::clamp<Duration>(each * rotations, std::chrono::milliseconds{100}, kFloodLengthMax);
    experiment.workload = {.message_bytes = kFloodBytes,
                           .writes_per_second = 0,
                           .messages_in_flight = kFloodInFlight,
                           .files = false};
    experiment.compare = false;
    return experiment;
}

// Token and jitter are named only if they differ between the rows.
std::string cell_name(const Cell& cell, const LatencyQuestion& question) {
    std::vector<std::string> parts{counted(cell.nodes, "node")};
    if (question.tokens.size() > 1) {
        parts.push_back("totem.token " + time_or(cell.token));
    }
    if (question.jitters.size() > 1) {
        parts.push_back((cell.jitter == Duration{} ? "no" : time_or(cell.jitter)) + " jitter");
    }
    parts.push_back((cell.loss_ppm == 0 ? "no" : percent_text(cell.loss_ppm)) + " loss");
    return listed(parts);
}

// A list without values counts as one, since the setup then decides.
double combinations(const LatencyQuestion& question) {
    double product = 1;
    for (const std::size_t size :
         {question.sizes.size(), question.tokens.size(), question.jitters.size(),
          question.losses_ppm.size(), question.latencies.size()}) {
        product *= static_cast<double>(std::max<std::size_t>(size, 1));
    }
    return product;
}

// `number` has a digit for each list that has values, and the lowest is that of the latency.
Setup numbered_setup(Setup setup, const LatencyQuestion& question, std::size_t number) {
    const auto choose = [&number](auto& target, const auto& values) {
        if (!values.empty()) {
            target = values[number % values.size()];
            number /= values.size();
        }
    };
    choose(setup.link.latency, question.latencies);
    choose(setup.link.loss_ppm, question.losses_ppm);
    choose(setup.link.jitter, question.jitters);
    choose(setup.token, question.tokens);
    choose(setup.nodes, question.sizes);
    setup.workload.replaces = true;
    return setup;
}

LatencyQuestion with_defaults(LatencyQuestion question, const Setup& setup) {
    sort_or_default<Duration>(question.latencies, {microseconds{100}, microseconds{2500},
                                                   microseconds{10'000}, microseconds{50'000}});
    question.latencies.push_back(kRuleOneWay);
    sort_or_default(question.latencies, {});
    sort_or_default(question.losses_ppm, {0, 10'000});
    sort_or_default(question.jitters, {});
    sort_or_default(question.tokens, {});
    // A configuration has its own size, and a quorum device is meant for an even one.
    using Sizes = std::vector<std::uint32_t>;
    const Sizes usual = setup.device ? Sizes{2, 4, 8} : Sizes{3, 5, 8};
    sort_or_default(question.sizes, setup.config.empty() ? usual : Sizes{0});
    return question;
}

totem::Result<Sweep> plan_sweep(const Setup& setup, LatencyQuestion question) {
    Sweep sweep{.question = with_defaults(std::move(question), setup)};
    const double cells = combinations(sweep.question);
    if (2 * cells > kRunsMax) {
        return std::unexpected{
            totem::text("a sweep has at most {} combinations of size, latency, loss, jitter and "
                        "token; shorten a list",
                        kRunsMax / 2)};
    }
    for (std::size_t number = 0; number < static_cast<std::size_t>(cells); ++number) {
        const Setup one = numbered_setup(setup, sweep.question, number);
        const auto base = make_experiment(one);
        if (!base) {
            return std::unexpected{base.error()};
        }
        Cell& cell = sweep.cells.emplace_back(Cell{.nodes = base->cluster.nodes.size(),
                                                   .loss_ppm = one.link.loss_ppm.value_or(0),
                                                   .latency = one.link.latency.value_or(Duration{}),
                                                   .jitter = one.link.jitter,
                                                   .token = one.token});
        cell.name = cell_name(cell, sweep.question);
        sweep.runs.push_back(with_failover(*base, sweep.question.steady));
        sweep.runs.push_back(with_flood(*base));
    }
    return sweep;
}

std::string rate_text(double rate) {
    const double step =
        std::pow(10, std::max(std::floor(std::log10(std::max(rate, 1.0))) - 2, 0.0));
    return std::to_string(std::llround(std::round(rate / step) * step));
}

std::string reset_paragraph(const Cell& cell) {
    std::string text = "HA would reset a node at " + cell.round_trip() + '.';
    for (const std::string& reason : cell.watchdog.reasons()) {
        text += ' ' + reason;
    }
    return text;
}

std::vector<report::Section> sweep_sections(const Sweep& sweep) {
    std::vector<report::Section> sections;
    for (const Cell& cell : sweep.cells) {
        if (cell.latency == sweep.question.latencies.front()) {
            sections.push_back(
                {.heading = cell.name,
                 .table = {{"round trip", "delivery p50", "p99", "write p50", "p99", "messages/s",
                            "false failures", "failover", "longest gap"},
                           {},
                           0}});
        }
        const Service& service = cell.failover.before;
        sections.back().table.rows.push_back(
            {cell.round_trip(), time_or(service.delivery.p50), time_or(service.delivery.p99),
             time_or(service.writes.p50), time_or(service.writes.p99), rate_text(cell.throughput),
             cell.failover.formed ? std::to_string(service.ring_changes) : "no ring",
             failover_text(cell.failover), cell.watchdog.cell()});
        if (!cell.watchdog.reset_nodes().empty()) {
            sections.back().paragraphs.push_back(reset_paragraph(cell));
        }
    }
    return sections;
}

std::optional<Service> peer_service(const Observation& seen, Duration steady) {
    return seen.peer == nullptr ? std::nullopt
                                : std::optional(service_during(*seen.peer, {{}, steady}));
}

void add_peer_sections(const Sweep& sweep, std::vector<report::Section>& sections) {
    for (const Cell& cell : sweep.cells) {
        if (!cell.peer) {
            continue;
        }
        if (cell.latency == sweep.question.latencies.front()) {
            sections.push_back({.heading = cell.name + ", beside corosync and pmxcfs",
                                .table = {{"round trip", "write p50", "on the model", "write p99",
                                           "on the model", "longest gap", "the model resets"},
                                          {},
                                          0}});
        }
        const Latencies& ours = cell.failover.before.writes;
        sections.back().table.rows.push_back({cell.round_trip(), time_or(ours.p50),
                                              time_or(cell.peer->writes.p50), time_or(ours.p99),
                                              time_or(cell.peer->writes.p99), cell.watchdog.cell(),
                                              cell.watchdog.peer_cell()});
    }
}

using CellValue = std::optional<double> (*)(const Cell&);

report::Plot sweep_plot(const Sweep& sweep, const std::string& title, const std::string& unit,
                        CellValue value_of) {
    report::Plot plot{.title = title,
                      .x_title = "round trip of a link, ms",
                      .y_title = unit,
                      .logarithmic = unit != "seconds",
                      .marks = {{in_milliseconds(2 * kRuleOneWay), "the rule of 2 ms"}}};
    const std::size_t losses = sweep.question.losses_ppm.size();
    for (const Cell& cell : sweep.cells) {
        if (const std::size_t index = plot.series.size(); cell.latency == sweep.cells[0].latency) {
            plot.series.push_back({cell.name, {}, index / losses, index % losses});
        }
        if (const auto value = value_of(cell); value > 0) {
            plot.series.back().points.push_back({in_milliseconds(2 * cell.latency), *value});
        }
    }
    return plot;
}

std::optional<double> plotted(const std::optional<Duration>& time, double (*in_unit)(Duration)) {
    return time ? std::optional(in_unit(*time)) : std::nullopt;
}

std::vector<report::Plot> sweep_plots(const Sweep& sweep) {
    const auto ms = [&](const std::string& title, CellValue value_of) {
        return sweep_plot(sweep, title, "milliseconds", value_of);
    };
    return {
        ms("Delivery of a message, median",
           [](const Cell& c) { return plotted(c.failover.before.delivery.p50, in_milliseconds); }),
        ms("Delivery of a message, p99",
           [](const Cell& c) { return plotted(c.failover.before.delivery.p99, in_milliseconds); }),
        ms("File write, median",
           [](const Cell& c) { return plotted(c.failover.before.writes.p50, in_milliseconds); }),
        ms("File write, p99",
           [](const Cell& c) { return plotted(c.failover.before.writes.p99, in_milliseconds); }),
        sweep_plot(sweep, "Throughput", "messages of 1 KiB a second",
                   [](const Cell& c) { return std::optional(c.throughput); }),
        sweep_plot(sweep, "Failover after a node loses power", "seconds",
                   [](const Cell& c) { return plotted(c.failover.writable, in_seconds); })};
}

// Of the largest cluster, with the longest token and the least jitter.
const Cell& cell_at(const Sweep& sweep, std::uint32_t loss_ppm, Duration latency) {
    return *std::ranges::find_if(std::views::reverse(sweep.cells), [&](const Cell& cell) {
        return cell.loss_ppm == loss_ppm && cell.latency == latency &&
               cell.jitter == sweep.cells.front().jitter;
    });
}

void judge_rule(const Sweep& sweep, report::Answer& answer) {
    const Cell* broken = nullptr;  // the one with the fastest links
    for (const Cell& cell : sweep.cells) {
        broken = !cell.stable() && (broken == nullptr || cell.latency < broken->latency) ? &cell
                                                                                         : broken;
    }
    const std::string slowest = duration_text(2 * sweep.question.latencies.back());
    if (broken == nullptr) {
        answer.verdict.push_back(
            sweep.question.latencies.back() == kRuleOneWay
                ? "These links keep Proxmox VE's rule of 2 ms, and there is no false failure."
                : "Proxmox VE's rule of 2 ms is not needed to hold the ring together: there is no "
                  "false failure up to a round trip of " +
                      slowest + '.');
        return;
    }
    const bool within = broken->latency <= kRuleOneWay;
    answer.grade = within ? report::Grade::kBad : report::Grade::kWarning;
    answer.verdict.push_back(
        (within ? "Keeping Proxmox VE's rule of 2 ms is not enough here"
                : "Proxmox VE's rule of 2 ms is safe here, and slower links are not") +
        (": at a round trip of " + broken->round_trip()) + " (" + broken->name + ") the ring " +
        (broken->failover.formed ? "breaks without a fault." : "does not form."));
    answer.verdict.emplace_back("totem-sim plan finds timeouts for such links.");
}

// Names the shortest token from which on no row has a false failure.
void judge_tokens(const Sweep& sweep, report::Answer& answer) {
    const std::vector<Duration>& tokens = sweep.question.tokens;
    if (tokens.size() < 2) {
        return;
    }
    std::optional<Duration> too_short;
    for (const Cell& cell : sweep.cells) {
        too_short = cell.stable() ? too_short : std::max(too_short, cell.token);
    }
    const auto enough = std::ranges::upper_bound(tokens, too_short.value_or(Duration{}));
    answer.verdict.push_back(
        enough == tokens.end()
            ? "Even a totem.token of " + duration_text(tokens.back()) +
                  " does not hold the ring together in every row."
            : "A totem.token of " + duration_text(*enough) +
                  " holds the ring together in every row" +
                  (too_short ? ", and one of " + time_or(too_short) + " does not." : "."));
    answer.verdict.emplace_back("No host pauses in these runs. totem-sim plan allows for that.");
}

void judge_speed(const Sweep& sweep, report::Answer& answer) {
    const auto& losses = sweep.question.losses_ppm;
    const Cell& rule = cell_at(sweep, losses.front(), kRuleOneWay);
    const Cell& far = cell_at(sweep, losses.front(), sweep.question.latencies.back());
    const Cell& lossy = cell_at(sweep, losses.back(), kRuleOneWay);
    const Latencies& at_rule = rule.failover.before.writes;
    if (!at_rule.p50) {
        return;
    }
    answer.figures = {{time_or(at_rule.p50), "median write at 2 ms, with " + rule.name}};
    if (const auto& slow = far.failover.before.writes.p50; slow && far.latency > kRuleOneWay) {
        answer.verdict.push_back("What the rule buys is speed: with " + rule.name +
                                 ", the median write takes " + time_or(at_rule.p50) +
                                 " at 2 ms, and " + time_or(slow) + " at " + far.round_trip() +
                                 '.');
        answer.figures.push_back({time_or(slow), "median write at " + far.round_trip()});
    }
    if (far.peer && far.peer->writes.p50) {
        answer.verdict.push_back("On the model of corosync and pmxcfs, the median write takes " +
                                 time_or(far.peer->writes.p50) + " at " + far.round_trip() + '.');
    }
    if (const auto& tail = lossy.failover.before.writes.p99;
        lossy.loss_ppm > 0 && tail > 10 * lossy.failover.before.writes.p50.value_or(Duration{})) {
        answer.verdict.push_back("Loss hurts even within the rule: at " +
                                 percent_text(lossy.loss_ppm) + ", the p99 of a write is " +
                                 time_or(tail) +
                                 ", because lost tokens and messages have to be resent.");
        answer.figures.push_back({time_or(tail), "p99 of a write at 2 ms, with " + lossy.name});
    }
}

void judge_gaps(const Sweep& sweep, report::Answer& answer) {
    const auto rows = static_cast<std::size_t>(std::ranges::count_if(
        sweep.cells, [](const Cell& cell) { return cell.watchdog.resets(); }));
    const bool within_a_run = std::ranges::any_of(
        sweep.cells, [](const Cell& cell) { return !cell.watchdog.reset_nodes().empty(); });
    add_ha_verdict(
        {"HA writes every 10 s. Its watchdog of " + duration_text(sweep.runs[0].watchdog) +
         " would reset " +
         (rows == 0 ? "no node."
                    : "nodes in " + counted(rows, "row") + ", counting gaps that go on.")},
        within_a_run, answer);
    if (within_a_run) {
        answer.grade = std::max(answer.grade, report::Grade::kWarning);
    }
    add_assumption(sweep.runs[0], answer);
}

// Those about a quorum device depend on the size.
std::vector<std::string> sweep_notes(const Sweep& sweep) {
    std::vector<std::string> notes;
    for (const Experiment& run : sweep.runs) {
        std::ranges::copy_if(
            run.cluster.notes, std::back_inserter(notes),
            [&](const std::string& note) { return !std::ranges::contains(notes, note); });
    }
    return notes;
}

std::vector<std::string> sweep_setup(const Sweep& sweep, const Setup& setup) {
    const Experiment& last = sweep.runs[sweep.runs.size() - 2];
    std::vector<std::string> sentences = sweep_notes(sweep);
    if (sweep.question.sizes.size() == 1) {
        sentences.insert(sentences.begin(), cluster_sentence(last.cluster));
    } else if (setup.device) {
        sentences.insert(sentences.begin(), "Each cluster has a quorum device.");
    }
    sentences.push_back(transport_sentence(last.cluster));
    std::string links = setup.sites.empty() ? "Every link" : "Each link between sites";
    const std::optional<Duration>& jitter = sweep.cells.front().jitter;
    if (sweep.question.jitters.size() > 1) {
        links += " has the round trip, the jitter and the loss of its row";
    } else {
        links += " has the round trip and the loss of its row";
        links += jitter ? ", " + duration_text(*jitter) + " jitter" : "";
    }
    links += setup.link.bandwidth ? ", " + bandwidth_text(*setup.link.bandwidth) : "";
    sentences.push_back(links + '.');
    sentences.push_back(timers_sentence(last.cluster));
    sentences.push_back(load_sentence(last));
    sentences.push_back("Each row is " + duration_text(sweep.question.steady) +
                        " of that, then a node loses power. Messages/s is from a flood of 1 KiB.");
    if (setup.compare) {
        sentences.emplace_back(kPeerIsModel);
    }
    return sentences;
}

// totem.token, or its default.
std::uint32_t token_option(Cluster cluster) {
    cluster.totem.timers.token_coefficient = 0;
    return cluster.timers().token;
}

Json sweep_json(const Sweep& sweep) {
    Json json{{"command", "latency"},
              {"seed", sweep.runs[0].seed},
              {"files_follow_quorum", sweep.runs[0].follows_quorum()},
              {"notes", sweep_notes(sweep)}};
    for (std::size_t index = 0; index < sweep.cells.size(); ++index) {
        const Cell& cell = sweep.cells[index];
        const Cluster& cluster = sweep.runs[2 * index].cluster;
        json["rows"].push_back({{"nodes", cell.nodes},
                                {"latency_ms", milliseconds_json(cell.latency)},
                                {"round_trip_ms", milliseconds_json(2 * cell.latency)},
                                {"loss_percent", cell.loss_ppm * 100.0 / kAllLost},
                                {"jitter_ms", milliseconds_json(cell.jitter.value_or(Duration{}))},
                                {"totem_token_ms", token_option(cluster)},
                                {"device_votes", cluster.device_votes()},
                                {"formed", cell.failover.formed},
                                {"steady", service_json(cell.failover.before)},
                                {"messages_per_s", std::llround(cell.throughput)},
                                {"failover_s", seconds_json(cell.failover.writable)},
                                {"ha", cell.watchdog.json()}});
        if (cell.peer) {
            json["rows"].back()["peer_steady"] = service_json(*cell.peer);
        }
    }
    return json;
}

}  // namespace

ReplyOrError ask_latency(const Setup& setup, LatencyQuestion question, unsigned jobs) {
    auto sweep = plan_sweep(setup, std::move(question));
    if (!sweep) {
        return std::unexpected{sweep.error()};
    }
    std::optional<std::string> violation;
    const auto take = [&](std::size_t index, const Observation& seen) {
        Cell& cell = sweep->cells[index / 2];
        if (index % 2 == 0) {
            cell.failover = failover_of(sweep->runs[index], seen);
            cell.watchdog = {sweep->runs[index], seen, "the failure"};
            cell.peer = peer_service(seen, sweep->question.steady);
        } else if (seen.length > Duration{}) {
            cell.throughput = static_cast<double>(seen.messages.size()) / in_seconds(seen.length);
        }
        if (seen.violation && !violation) {
            violation = trouble_with(seen).value_or("") + " The row was: " + cell.name + ", " +
                        cell.round_trip() + '.';
        }
    };
    if (const auto ran = run_all(sweep->runs, jobs, take); !ran) {
        return std::unexpected{ran.error()};
    }
    report::Answer answer;
    answer.title = "What latency and loss cost";
    answer.setup = sweep_setup(*sweep, setup);
    answer.sections = sweep_sections(*sweep);
    add_peer_sections(*sweep, answer.sections);
    answer.plots = sweep_plots(*sweep);
    judge_rule(*sweep, answer);
    judge_tokens(*sweep, answer);
    judge_speed(*sweep, answer);
    judge_gaps(*sweep, answer);
    overrule(answer, violation);
    return make_reply(std::move(answer), sweep_json(*sweep));
}

}  // namespace sim::ask
