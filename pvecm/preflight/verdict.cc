#include "pvecm/preflight/verdict.h"

#include <algorithm>
#include <iomanip>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

#include "pvecm/preflight/agent.h"
#include "totem/core/text.h"

namespace pvecm::preflight {

namespace {

double percent_lost(std::uint64_t received, std::uint64_t sent) {
    return received >= sent
               ? 0
               : 100 * static_cast<double>(sent - received) / static_cast<double>(sent);
}

std::string decimal(double value, int digits) {
    std::ostringstream text;
    text << std::fixed << std::setprecision(digits) << value;
    return text.str();
}

using Causes = std::vector<std::pair<std::string, std::string>>;  // cause and text

Causes unicast_causes(const Survey& survey, const Network& network, const Path& path) {
    const std::string& from = survey.machines[path.from];
    const std::string& to = survey.machines[path.to];
    const std::string way = " from " + from + " to " + to;
    const std::string port = totem::text("UDP port {}", network.ports[path.to]);
    const bool silent = network.arrivals[path.from][path.to].unicast == 0;
    if (silent && network.arrivals[path.to][path.from].unicast != 0) {
        return {{"blocked", port + " is blocked" + way +
                                "; the other direction works. Check the firewalls of both."}};
    }
    if (silent) {
        return {{"unreachable", "Nothing passes between " + from + " and " + to + " on " + port +
                                    ". Check the firewalls, the cables and the VLAN."}};
    }
    Causes causes;
    if (path.loss_percent > kLossPercentMax) {
        causes.emplace_back(
            "loss",
            totem::text("{} % of the packets{} are lost; the limit is 1 %. Look for a faulty cable "
                        "or port, for other traffic that fills the network, or for a firewall that "
                        "admits fewer than {} datagrams a second from each node.",
                        decimal(path.loss_percent, 1), way, kProbesPerSecond));
    }
    if (path.from < path.to && path.round_trip_ms.value_or(0) > kRoundTripMsMax) {
        causes.emplace_back("latency", "A round trip between " + from + " and " + to + " takes " +
                                           decimal(*path.round_trip_ms, 1) +
                                           " ms; the limit is 2 ms. Use a shorter or less busy "
                                           "network.");
    }
    if (path.mtu < survey.needed_mtu) {
        causes.emplace_back(
            "mtu",
            totem::text(
                "The MTU{} is too small: packets of {} bytes arrive, those of {} do not. Raise it "
                "on the interfaces and switch ports, or lower netmtu in corosync.conf.",
                way, path.mtu, survey.needed_mtu));
    }
    return causes;
}

// Only what the unicast results do not explain.
Causes multicast_causes(const Survey& survey, const Network& network, const Path& path) {
    const Arrivals& got = network.arrivals[path.from][path.to];
    const Arrivals& sent = survey.sent;
    const std::string way =
        " from " + survey.machines[path.from] + " to " + survey.machines[path.to];
    if (got.unicast == 0) {
        return {};
    }
    if (got.multicast == 0) {
        return {{"no_multicast", "Multicast does not arrive" + way +
                                     ". Check the firewalls and the switch's IGMP snooping."}};
    }
    if (sent.long_late != 0 && got.long_late == 0) {
        return {{"multicast_stops", "Multicast" + way +
                                        " works at first and then stops. The switch does IGMP "
                                        "snooping without a querier; switch one on."}};
    }
    const double loss =
        std::max(path.multicast_loss_percent,
                 percent_lost(got.long_early + got.long_late, sent.long_early + sent.long_late));
    if (loss > kLossPercentMax && path.loss_percent <= kLossPercentMax) {
        return {{"multicast_loss", decimal(loss, 1) + " % of the multicast packets" + way +
                                       " are lost; the limit is 1 %. Check the switch's storm "
                                       "control and IGMP querier."}};
    }
    return {};
}

void write_table(std::ostream& out, const Survey& survey, const Network& network) {
    int width = 4;
    for (const std::string& name : survey.machines) {
        width = std::max(width, static_cast<int>(name.size()));
    }
    const auto row = [&](const std::vector<std::string>& cells) {
        out << "  " << std::left << std::setw(width + 2) << cells[0] << std::setw(width) << cells[1]
            << std::right << std::setw(9) << cells[2] << std::setw(12) << cells[3] << std::setw(7)
            << cells[4] << std::setw(16) << cells[5] << '\n';
    };
    out << "Network " << network.name << ", UDP port " << network.port << '\n';
    row({"from", "to", "loss", "round trip", "MTU", "multicast loss"});
    for (const Path& path : paths_of(survey, network)) {
        row({survey.machines[path.from], survey.machines[path.to],
             decimal(path.loss_percent, 1) + " %",
             path.round_trip_ms ? decimal(*path.round_trip_ms, 2) + " ms" : "-",
             path.mtu == 0 ? "-" : std::to_string(path.mtu),
             decimal(path.multicast_loss_percent, 1) + " %"});
    }
    for (std::size_t i = 0; i < network.ports.size(); ++i) {
        if (network.ports[i] != network.port) {
            out << "  Port " << network.port << " is in use on " << survey.machines[i]
                << ", so port " << network.ports[i] << " was tested there.\n";
        }
    }
    out << '\n';
}

// A fault of one machine shows on all of its paths; the table has them all.
void write_problems(std::ostream& out, const std::vector<Problem>& problems) {
    constexpr int kLinesPerCause = 4;
    std::map<std::string, int> seen;
    std::size_t omitted = 0;
    for (const Problem& problem : problems) {
        if (++seen[problem.network + problem.cause] > kLinesPerCause) {
            ++omitted;
            continue;
        }
        out << (problem.fatal ? "Problem on " : "Warning on ") << problem.network << ": "
            << problem.text << '\n';
    }
    if (omitted != 0) {
        out << "The same holds for " << omitted << " more paths.\n";
    }
}

}  // namespace

std::vector<Path> paths_of(const Survey& survey, const Network& network) {
    std::vector<Path> paths;
    const std::size_t count = survey.machines.size();
    for (std::size_t pair = 0; pair < count * count; ++pair) {
        const std::size_t from = pair / count;
        const std::size_t to = pair % count;
        if (from == to) {
            continue;
        }
        const Arrivals& there = network.arrivals[from][to];
        const Arrivals& back = network.arrivals[to][from];
        const double sum = static_cast<double>(there.delay_ns + back.delay_ns) / 1e6;
        const bool both = there.unicast != 0 && back.unicast != 0;
        paths.push_back({from, to, percent_lost(there.unicast, survey.sent.unicast),
                         percent_lost(there.multicast, survey.sent.multicast),
                         both ? std::optional(std::max(sum, 0.0)) : std::nullopt, there.largest});
    }
    return paths;
}

std::vector<Problem> problems_of(const Survey& survey) {
    std::vector<Problem> problems;
    const auto add_one = [&](Problem problem, bool is_new) {
        if (is_new) {
            problems.push_back(std::move(problem));
        }
    };
    const auto add = [&](const Network& network, const Path& path, const Causes& causes,
                         bool fatal) {
        for (const auto& [cause, text] : causes) {
            add_one({cause, network.name, survey.machines[path.from], survey.machines[path.to],
                     text, fatal},
                    cause != "unreachable" || path.from < path.to);
        }
    };
    for (const Network& network : survey.networks) {
        for (const Path& path : paths_of(survey, network)) {
            add(network, path, unicast_causes(survey, network, path), true);
            add(network, path, multicast_causes(survey, network, path), survey.needs_multicast);
        }
    }
    return problems;
}

bool passed(const std::vector<Problem>& problems) {
    return std::ranges::none_of(problems, &Problem::fatal);
}

std::string report_text(const Survey& survey) {
    std::ostringstream out;
    for (const Network& network : survey.networks) {
        write_table(out, survey, network);
    }
    const std::vector<Problem> problems = problems_of(survey);
    write_problems(out, problems);
    if (!passed(problems)) {
        out << "Failed: fix these problems before a cluster relies on this network.\n";
    } else if (!problems.empty()) {
        out << "Passed for transport udpu, the default. Transport udp needs multicast.\n";
    } else {
        out << "Passed: every path has at most 1 % loss, a round trip of at most 2 ms, an MTU of "
            << survey.needed_mtu << " and multicast.\n";
    }
    return out.str();
}

std::string report_json(const Survey& survey) {
    using Json = nlohmann::ordered_json;
    const std::vector<Problem> problems = problems_of(survey);
    Json report{{"passed", passed(problems)},
                {"machines", survey.machines},
                {"networks", Json::array()},
                {"problems", Json::array()}};
    for (const Network& network : survey.networks) {
        Json paths = Json::array();
        for (const Path& path : paths_of(survey, network)) {
            paths.push_back(
                {{"from", survey.machines[path.from]},
                 {"to", survey.machines[path.to]},
                 {"address", network.addresses[path.to].to_string()},
                 {"port", network.ports[path.to]},
                 {"loss_percent", path.loss_percent},
                 {"round_trip_ms", path.round_trip_ms ? Json(*path.round_trip_ms) : Json()},
                 {"mtu", path.mtu},
                 {"multicast_loss_percent", path.multicast_loss_percent}});
        }
        report["networks"].push_back({{"subnet", network.name}, {"paths", std::move(paths)}});
    }
    for (const Problem& problem : problems) {
        report["problems"].push_back({{"cause", problem.cause},
                                      {"network", problem.network},
                                      {"from", problem.from},
                                      {"to", problem.to},
                                      {"fatal", problem.fatal},
                                      {"text", problem.text}});
    }
    return report.dump(2, ' ', false, Json::error_handler_t::replace) + '\n';
}

}  // namespace pvecm::preflight
