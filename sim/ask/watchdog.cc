#include "sim/ask/watchdog.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "sim/ask/words.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

bool is_reset(const Gap& gap) { return gap.reset_at.has_value(); }
bool will_be_reset(const Gap& gap) { return !gap.reset_at && gap.stuck; }
bool is_reset_in_turn(const Gap& gap) { return gap.reset_follows; }

NodeList nodes_whose(const std::vector<Gap>& gaps, bool (*test)(const Gap&)) {
    NodeList nodes;
    for (std::uint32_t node = 0; node < gaps.size(); ++node) {
        if (test(gaps[node])) {
            nodes.push_back(node);
        }
    }
    return nodes;
}

std::string reset_cell(const Gap& gap, const TimeZero& zero) {
    if (gap.reset_at) {
        return zero.text(*gap.reset_at) + (zero.name.empty() ? " into the run" : "");
    }
    const char* const in_turn = gap.reset_follows ? "after the others" : "no";
    return gap.stuck ? "if this lasts" : in_turn;
}

void add_gap_fields(const Gap& gap, const std::string& prefix, Json& node) {
    node[prefix + "longest_gap_s"] = seconds_json(gap.longest);
    node[prefix + "reset_at_s"] = seconds_json(gap.reset_at);
    node[prefix + "stuck"] = gap.stuck;
    if (gap.reset_follows) {
        node[prefix + "reset_follows"] = true;
    }
}

}  // namespace

void add_assumption(const Experiment& experiment, report::Answer& answer) {
    if (experiment.workload.files && !experiment.cluster.pmxcfs) {
        answer.verdict.emplace_back(
            experiment.follows_quorum()
                ? "This assumes files_follow_quorum: yes, as under Proxmox VE. It affects both "
                  "writes and HA."
                : "This assumes files_follow_quorum: no. It affects both writes and HA, so for "
                  "Proxmox VE add --files-follow-quorum yes.");
    }
}

void add_ha_verdict(const std::vector<std::string>& sentences, bool resets,
                    report::Answer& answer) {
    const bool first = resets && answer.grade != report::Grade::kBad;
    answer.verdict.insert(first ? answer.verdict.begin() : answer.verdict.end(), sentences.begin(),
                          sentences.end());
}

WatchdogReport::WatchdogReport(const Experiment& experiment, const Observation& seen,
                               const std::string& first_fault)
    : cluster_(experiment.cluster),
      watchdog_(experiment.watchdog),
      ours_(gaps_of(experiment, seen)) {
    if (!first_fault.empty() && !experiment.timeline.empty()) {
        zero_ = {experiment.timeline.front().at, first_fault};
    }
    if (seen.peer != nullptr) {
        peer_ = gaps_of(experiment, *seen.peer);
        comparison_ = compare_with_peer(experiment, seen);
    }
}

void WatchdogReport::follow_resets(const Experiment& experiment, const Observation& seen,
                                   const Replay& replay) {
    if (seen.violation) {
        return;
    }
    const auto follow = [&replay](const Experiment& played, const Observation& found,
                                  std::vector<Gap>& gaps) {
        confirm_stuck_nodes(played, found, settling_time(played), replay, gaps);
        add_following_resets(played, found, replay, gaps);
    };
    follow(experiment, seen, ours_);
    if (seen.peer != nullptr) {
        follow(peer_of(experiment), *seen.peer, peer_);
    }
}

std::vector<std::string> WatchdogReport::reasons() const {
    return ResetReasons(cluster_, ours_, zero_).sentences();
}

NodeList WatchdogReport::reset_nodes() const { return nodes_whose(ours_, is_reset); }
NodeList WatchdogReport::peer_reset_nodes() const { return nodes_whose(peer_, is_reset); }

void WatchdogReport::compare_seeds(const std::vector<WatchdogReport>& runs,
                                   report::Answer& answer) {
    std::map<NodeList, std::size_t> seeds;
    std::size_t compared = 0;
    std::size_t peer_resets = 0;
    for (const WatchdogReport& run : runs) {
        if (!run.ours_.empty()) {
            ++seeds[run.reset_nodes()];
        }
        compared += run.peer_.empty() ? 0U : 1U;
        peer_resets += run.peer_reset_nodes().empty() ? 0U : 1U;
    }
    if (seeds.size() > 1) {
        std::vector<std::string> text;
        text.reserve(seeds.size());
        for (const auto& [nodes, count] : seeds) {
            text.emplace_back((nodes.empty() ? "no node" : runs.front().cluster_.describe(nodes)) +
                              " with " + counted(count, "seed"));
        }
        // The verdict may so far be about a seed without a reset.
        add_ha_verdict({"The verdict differs between seeds. On Quorate, HA resets " +
                        totem::joined(text, "; ") + '.'},
                       answer.grade == report::Grade::kGood, answer);
        answer.grade = std::max(answer.grade, report::Grade::kWarning);
    }
    if (peer_resets != 0 && peer_resets != compared) {
        answer.verdict.push_back(totem::text(
            "The verdict differs between seeds. On the model, HA resets some node with {} of {}.",
            peer_resets, counted(compared, "seed")));
    }
}

bool WatchdogReport::resets() const {
    return std::ranges::any_of(ours_, is_reset) || std::ranges::any_of(ours_, will_be_reset);
}

std::string WatchdogReport::cell() const {
    if (ours_.empty()) {
        return "-";
    }
    const NodeList reset = nodes_whose(ours_, is_reset);
    const NodeList stuck = nodes_whose(ours_, will_be_reset);
    return duration_text(std::ranges::max(ours_, {}, &Gap::longest).longest) +
           (reset.empty() ? "" : ", resets " + ids_of(cluster_, reset)) +
           (stuck.empty() ? "" : ", goes on for " + ids_of(cluster_, stuck));
}

std::string WatchdogReport::resets_text() const {
    const NodeList reset = nodes_whose(ours_, is_reset);
    const NodeList stuck = nodes_whose(ours_, will_be_reset);
    std::string text = reset.empty() ? "" : cluster_.describe(reset);
    if (!stuck.empty()) {
        text += (reset.empty() ? "" : ", and also ") + cluster_.describe(stuck) +
                " if the state at the end lasts";
    }
    if (const NodeList next = nodes_whose(ours_, is_reset_in_turn); !next.empty()) {
        text += ". That would cost " + cluster_.describe(next) +
                " the quorum to write, and so cause a reset there too";
    }
    return "would reset " + (text.empty() ? "no node" : text) + '.';
}

std::string WatchdogReport::peer_cell() const {
    if (peer_.empty()) {
        return "-";
    }
    if (std::ranges::any_of(peer_, is_reset)) {
        return "some node";
    }
    return std::ranges::any_of(peer_, will_be_reset) ? "some node if this lasts" : "no node";
}

// Nodes with the same figures share a row.
report::Table WatchdogReport::table() const {
    std::vector<std::vector<std::string>> rows;
    std::vector<NodeList> groups;
    for (const std::uint32_t node : cluster_.everybody()) {
        std::vector<std::string> row{"", duration_text(ours_[node].longest),
                                     reset_cell(ours_[node], zero_)};
        const auto place = static_cast<std::size_t>(std::ranges::find(rows, row) - rows.begin());
        if (place == rows.size()) {
            rows.push_back(std::move(row));
            groups.emplace_back();
        }
        groups[place].push_back(node);
    }
    for (std::size_t place = 0; place < rows.size(); ++place) {
        rows[place].front() = cluster_.describe(groups[place]);
    }
    return {{"nodes", "longest gap", "reset"}, std::move(rows), 1};
}

void WatchdogReport::add_to(report::Answer& answer) const {
    if (ours_.empty()) {
        return;
    }
    report::Section section{
        .heading = "Proxmox VE's HA, which renews its locks every 10 s while its node has power",
        .table = table()};
    std::vector<std::string> verdict = reasons();
    verdict.insert(verdict.begin(),
                   "HA's watchdog of " + duration_text(watchdog_) + ' ' + resets_text());
    // A round comes every 10 s, and a retry after 5 s.
    if (!resets() &&
        std::ranges::max(ours_, {}, &Gap::longest).longest + std::chrono::seconds{15} >=
            watchdog_) {
        verdict.emplace_back("That is close, and depends on the moment at which HA writes.");
    }
    if (std::ranges::any_of(ours_, is_reset)) {
        answer.grade = std::max(answer.grade, report::Grade::kWarning);
    }
    if (!peer_.empty()) {
        verdict.push_back("On the model of corosync and pmxcfs, HA would reset " + peer_cell() +
                          '.');
        verdict.emplace_back(kPeerIsModel);
    }
    add_ha_verdict(verdict, resets(), answer);
    answer.sections.push_back(std::move(section));
    std::ranges::move(ResetReasons(cluster_, ours_, zero_).sections(),
                      std::back_inserter(answer.sections));
}

Json WatchdogReport::json() const {
    if (ours_.empty()) {
        return nullptr;
    }
    Json json{{"watchdog_s", seconds_json(watchdog_)}};
    for (const std::uint32_t node : cluster_.everybody()) {
        Json entry{{"id", cluster_.nodes[node].id}};
        add_gap_fields(ours_[node], "", entry);
        if (const auto& reason = ours_[node].reason) {
            entry["reason"] = reason_json(cluster_, *reason);
        }
        if (!peer_.empty()) {
            add_gap_fields(peer_[node], "peer_", entry);
        }
        json["nodes"].push_back(std::move(entry));
    }
    if (!peer_.empty()) {
        json["comparison"] = {{"peer", "a model of corosync and pmxcfs"},
                              {"result", to_string(comparison_.standing)},
                              {"failed_writes", comparison_.failed_writes},
                              {"peer_failed_writes", comparison_.peer_failed_writes}};
    }
    return json;
}

}  // namespace sim::ask
