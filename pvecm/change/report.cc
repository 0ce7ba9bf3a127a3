#include "pvecm/change/report.h"

#include <array>
#include <nlohmann/json.hpp>
#include <ostream>

#include "totem/config/abridge.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

using totem::config::Difference;

std::string report_json(const ConfigReport& report) {
    using Json = nlohmann::ordered_json;
    constexpr std::array<const char*, 3> kStates{"applied", "not-applied", "offline"};
    // By Difference::Effect.
    const std::array<Json, 3> daemons{Json(), Json("totemd"), Json("corosync-qdevice")};
    const auto located = [](const auto& list) {
        Json array = Json::array();
        for (const auto& one : list) {
            array.push_back({{"line", one.line}, {"text", one.text}});
        }
        return array;
    };
    const auto or_null = [](const auto& text) { return text ? Json(*text) : Json(); };
    Json json{{"problems", located(report.review.problems)},
              {"warnings", located(report.review.warnings)},
              {"compared", report.review.compared},
              {"changes", Json::array()},
              {"reload_refused", report.review.comparison.refusals},
              {"device_note", report.review.device_note},
              {"version", report.version == 0 ? Json() : Json(report.version)},
              {"nodes", Json::array()}};
    for (const Difference& one : report.review.comparison.differences) {
        json["changes"].push_back(
            {{"subject", one.subject},
             {"before", or_null(one.before)},
             {"after", or_null(one.after)},
             {"effect", one.effect == Difference::Effect::kLive ? "live" : "restart"},
             {"daemon", daemons.at(static_cast<std::size_t>(one.effect))}});
    }
    for (const NodeUptake& node : report.nodes) {
        json["nodes"].push_back({{"name", node.name},
                                 {"node_id", node.id},
                                 {"state", kStates.at(static_cast<std::size_t>(node.state))},
                                 {"version", node.version == 0 ? Json() : Json(node.version)}});
    }
    return json.dump(2, ' ', false, Json::error_handler_t::replace) + '\n';
}

std::string difference_line(const Difference& one) {
    const std::string head =
        (one.effect == Difference::Effect::kLive ? "live     " : "restart  ") + one.subject + ": ";
    if (one.before && one.after) {
        return head + *one.before + " -> " + *one.after + '\n';
    }
    return head + (one.after ? "added (" + *one.after : "removed (" + one.before.value_or("")) +
           ")\n";
}

std::string uptake_line(const NodeUptake& node) {
    if (node.state == NodeUptake::State::kNotApplied) {
        return totem::text("{}: still runs version {}; pvecm status there shows why\n", node.name,
                           node.version);
    }
    return node.name + (node.state == NodeUptake::State::kApplied ? ": applied\n" : ": offline\n");
}

}  // namespace

std::string report_text(const ConfigReport& report, bool json) {
    if (json) {
        return report_json(report);
    }
    std::string text;
    for (const auto& problem : abridged(report.review.problems)) {
        text += to_string(problem) + '\n';
        for (const std::string& line : problem.lines_to_add) {
            text += line + '\n';
        }
    }
    for (const auto& warning : abridged(report.review.warnings)) {
        text += "warning: " + to_string(warning) + '\n';
    }
    for (const Difference& one : report.review.comparison.differences) {
        text += difference_line(one);
    }
    if (report.review.compared && report.review.comparison.differences.empty()) {
        text += "No setting differs from the configuration in use.\n";
    }
    if (!report.review.comparison.refusals.empty()) {
        text +=
            "Running nodes would refuse this file: " + report.review.comparison.refusals.back() +
            '\n';
    }
    if (report.version != 0) {
        text += totem::text("Wrote version {}.\n", report.version);
    }
    for (const NodeUptake& node : report.nodes) {
        text += uptake_line(node);
    }
    if (report.review.needs_device_restart()) {
        text +=
            "corosync-qdevice reads its settings only at its start. Until it is restarted, its "
            "vote "
            "may come and go, so keep all nodes running.\nOnce the file is applied, run on each "
            "node in turn: systemctl restart corosync-qdevice\n";
    }
    return text;
}

int refuse_change(Context& context, const std::string& text) {
    context.err << text << '\n';
    return kFailed;
}

}  // namespace pvecm
