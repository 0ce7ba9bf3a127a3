// `totem-sim latency`: how a cluster serves over a sweep of link latency, loss and size.
#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "sim/ask/picture.h"
#include "sim/ask/reply.h"
#include "sim/ask/timeouts.h"
#include "sim/ask/watchdog.h"
#include "sim/ask/words.h"
#include "sim/scenario/units.h"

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
    Failover failover{};
    double throughput = 0;  // messages a second
    WatchdogReport watchdog{};
    std::optional<Service> peer{};  // with --compare, the model's before the failover

    [[nodiscard]] bool stable() const {
        return failover.formed && failover.before.ring_changes == 0;
    }
    [[nodiscard]] std::string round_trip() const { return duration_text(2 * latency); }
    [[nodiscard]] std::string name() const {
        return counted(nodes, "node") + " and " + (loss_ppm == 0 ? "no" : percent_text(loss_ppm)) +
               " loss";
    }
};

struct Sweep {
    LatencyQuestion question{};
    std::vector<Cell> cells{};       // by size, then loss, then latency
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

std::optional<std::string> add_cells(Sweep& sweep, Setup setup) {
    const std::vector<Duration>& latencies = sweep.question.latencies;
    for (std::size_t i = 0; i < sweep.question.losses_ppm.size() * latencies.size(); ++i) {
        const std::uint32_t loss_ppm = sweep.question.losses_ppm[i / latencies.size()];
        const Duration latency = latencies[i % latencies.size()];
        setup.link.latency = latency;
        setup.link.loss_ppm = loss_ppm;
        const auto base = make_experiment(setup);
        if (!base) {
            return base.error();
        }
        sweep.cells.push_back({base->cluster.nodes.size(), loss_ppm, latency});
        sweep.runs.push_back(with_failover(*base, sweep.question.steady));
        sweep.runs.push_back(with_flood(*base));
    }
    return std::nullopt;
}

totem::Result<Sweep, std::string> plan_sweep(Setup setup, LatencyQuestion question) {
    sort_or_default<Duration>(question.latencies, {microseconds{100}, microseconds{2500},
                                                   microseconds{10'000}, microseconds{50'000}});
    question.latencies.push_back(kRuleOneWay);
    sort_or_default(question.latencies, {});
    sort_or_default(question.losses_ppm, {0, 10'000});
    // A configuration has its own size.
    sort_or_default(question.sizes, setup.config.empty() ? std::vector<std::uint32_t>{3, 5, 8}
                                                         : std::vector<std::uint32_t>{0});
    if (2 * question.sizes.size() * question.losses_ppm.size() * question.latencies.size() >
        kRunsMax) {
        return totem::Unexpected{"a sweep has at most " + std::to_string(kRunsMax / 2) +
                                 " combinations of size, latency and loss"};
    }
    setup.workload.replaces = true;
    Sweep sweep{.question = question};
    for (const std::uint32_t size : question.sizes) {
        setup.nodes = size;
        if (auto error = add_cells(sweep, setup)) {
            return totem::Unexpected{std::move(*error)};
        }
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
                {.heading = cell.name(),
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
            sections.push_back({.heading = cell.name() + ", beside corosync and pmxcfs",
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
            plot.series.push_back({cell.name(), {}, index / losses, index % losses});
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

// Of the largest cluster.
const Cell& cell_at(const Sweep& sweep, std::uint32_t loss_ppm, Duration latency) {
    return *std::find_if(sweep.cells.rbegin(), sweep.cells.rend(), [&](const Cell& cell) {
        return cell.loss_ppm == loss_ppm && cell.latency == latency;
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
        (": at a round trip of " + broken->round_trip()) + " (" + broken->name() + ") the ring " +
        (broken->failover.formed ? "breaks without a fault." : "does not form."));
    answer.verdict.emplace_back("totem-sim plan finds timeouts for such links.");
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
    answer.figures = {{time_or(at_rule.p50), "median write at 2 ms, with " + rule.name()}};
    if (const auto& slow = far.failover.before.writes.p50; slow && far.latency > kRuleOneWay) {
        answer.verdict.push_back("What the rule buys is speed: with " + rule.name() +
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
        answer.figures.push_back({time_or(tail), "p99 of a write at 2 ms, with " + lossy.name()});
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

std::vector<std::string> sweep_setup(const Sweep& sweep, const Setup& setup) {
    const Experiment& last = sweep.runs[sweep.runs.size() - 2];
    std::vector<std::string> sentences = last.cluster.notes;
    if (sweep.question.sizes.size() == 1) {
        sentences.insert(sentences.begin(), cluster_sentence(last.cluster));
    }
    sentences.push_back(transport_sentence(last.cluster));
    std::string links = setup.sites.empty() ? "Every link" : "Each link between sites";
    links += " has the round trip and the loss of its row";
    links += setup.link.jitter ? ", " + duration_text(*setup.link.jitter) + " jitter" : "";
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

Json sweep_json(const Sweep& sweep) {
    Json json{{"command", "latency"},
              {"seed", sweep.runs[0].seed},
              {"files_follow_quorum", sweep.runs[0].follows_quorum()},
              {"notes", sweep.runs[0].cluster.notes}};
    for (const Cell& cell : sweep.cells) {
        json["rows"].push_back({{"nodes", cell.nodes},
                                {"latency_ms", milliseconds_json(cell.latency)},
                                {"round_trip_ms", milliseconds_json(2 * cell.latency)},
                                {"loss_percent", cell.loss_ppm * 100.0 / kAllLost},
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
        return totem::Unexpected{sweep.error()};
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
            violation = trouble_with(seen).value_or("") + " The row was: " + cell.name() + ", " +
                        cell.round_trip() + '.';
        }
    };
    if (auto error = run_all(sweep->runs, jobs, take)) {
        return totem::Unexpected{std::move(*error)};
    }
    report::Answer answer;
    answer.title = "What latency and loss cost";
    answer.setup = sweep_setup(*sweep, setup);
    answer.sections = sweep_sections(*sweep);
    add_peer_sections(*sweep, answer.sections);
    answer.plots = sweep_plots(*sweep);
    judge_rule(*sweep, answer);
    judge_speed(*sweep, answer);
    judge_gaps(*sweep, answer);
    overrule(answer, violation);
    return make_reply(std::move(answer), sweep_json(*sweep));
}

}  // namespace sim::ask
