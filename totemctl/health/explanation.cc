#include "totemctl/health/explanation.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "health/checks.h"
#include "totem/core/text.h"
#include "totemctl/health/files_text.h"
#include "totemctl/health/sentences.h"
#include "totemctl/health/status_blocks.h"

namespace totemctl::health {

namespace {

std::vector<::health::Change> newest_changes(const Snapshot& snapshot, std::size_t count) {
    auto changes = explain_changes(snapshot.facts.records, count);
    std::ranges::reverse(changes);
    return changes;
}

std::string records_note(const Snapshot& snapshot) {
    if (!snapshot.records_problem.empty()) {
        return "The records cannot be read: " + snapshot.records_problem + '.';
    }
    if (snapshot.ring.view && !snapshot.facts.recording) {
        return "The ring daemon of this node is corosync or an older totemd, which keeps no "
               "records.";
    }
    return {};
}

std::string timers_note(const Snapshot& snapshot) {
    const auto found = snapshot.ring.keys.find(std::string(::health::kTimersKey));
    return found == snapshot.ring.keys.end() ? "" : found->second + '.';
}

std::string votes_note(const Snapshot& snapshot) {
    if (snapshot.votes_warning.empty()) {
        return {};
    }
    const bool read_only = snapshot.ring.view && !snapshot.ring.view->quorate;
    return "Check expected_votes: " + printable_path(snapshot.votes_warning) +
           (read_only ? ". Once quorum is back, remove" : ". Remove") +
           " that line, or correct it.";
}

// A large cluster has a sighting by every node; --json has them all.
std::string finding_text(const Sentences& say, const ::health::Finding& finding, Tense tense) {
    constexpr std::size_t kEvidenceMax = 6;
    Lines evidence = say.readings(finding);
    for (const ::health::Event& event : finding.evidence) {
        evidence.push_back(say.event(event));
    }
    if (evidence.size() > kEvidenceMax) {
        const std::size_t more = evidence.size() - kEvidenceMax;
        evidence.resize(kEvidenceMax);
        evidence.push_back(totem::text("{} more in '{} explain --json'.", more, say.tool()));
    }
    std::string text =
        "  " + (tense == Tense::kPast ? say.cause(finding, tense) : say.problem(finding)) + '\n';
    for (const std::string& line : evidence) {
        text += "    - " + line + '\n';
    }
    for (const std::string& line : say.what_to_do(finding)) {
        text += "    " + line + '\n';
    }
    return text;
}

std::string section(const Sentences& say, const std::string& title,
                    const std::vector<::health::Finding>& findings) {
    std::string text = findings.empty() ? "" : heading(title);
    for (const ::health::Finding& finding : findings) {
        text += finding_text(say, finding, Tense::kPresent);
    }
    return text;
}

nlohmann::ordered_json nodes_json(const Snapshot& snapshot, const ::health::Nodes& nodes) {
    auto list = nlohmann::ordered_json::array();
    for (const totem::NodeId node : nodes) {
        const auto name = snapshot.names.find(node);
        list.push_back(
            {{"id", totem::raw(node)}, {"name", name == snapshot.names.end() ? "" : name->second}});
    }
    return list;
}

nlohmann::ordered_json evidence_json(const Sentences& say, const ::health::Event& event) {
    nlohmann::ordered_json json{{"kind", to_string(event.kind())},
                                {"node", totem::raw(event.stamp().node)},
                                {"time_ms", event.stamp().time}};
    if (event.peer() != totem::kNoNode) {
        json["peer"] = totem::raw(event.peer());
    }
    if (event.network()) {
        json["network"] = *event.network();
    }
    const ::health::Contact* contact = event.as<::health::Lost>();
    contact = contact != nullptr ? contact : event.as<::health::Peer>();
    if (contact != nullptr && contact->heard) {
        json["heard_ms"] = event.stamp().time - *contact->heard;
    }
    json["text"] = say.event(event);
    return json;
}

nlohmann::ordered_json remedy_json(const Sentences& say, const std::string& condition,
                                   const std::vector<::health::Step>& remedy) {
    using Json = nlohmann::ordered_json;
    if (remedy.empty()) {
        return {};
    }
    Json steps = Json::array();
    for (const ::health::Step& step : remedy) {
        steps.push_back({{"node", step.node == totem::kNoNode ? Json() : Json(raw(step.node))},
                         {"host", say.place(step)},
                         {"command", step.command}});
    }
    return {{"condition", condition}, {"steps", steps}};
}

nlohmann::ordered_json findings_json(const Snapshot& snapshot,
                                     const std::vector<::health::Finding>& findings, Tense tense) {
    const Sentences say(snapshot);
    auto list = nlohmann::ordered_json::array();
    for (const ::health::Finding& finding : findings) {
        auto evidence = nlohmann::ordered_json::array();
        for (const ::health::Event& event : finding.evidence) {
            evidence.push_back(evidence_json(say, event));
        }
        nlohmann::ordered_json json{
            {"cause", problem_of(finding).name},
            {"nodes", nodes_json(snapshot, finding.nodes)},
            {"others", nodes_json(snapshot, finding.others)},
            {"text", say.cause(finding, finding.past ? Tense::kPast : tense)},
            {"evidence", evidence},
            {"advice", one_line(say.what_to_do(finding))}};
        if (tense == Tense::kPresent) {
            json.update({{"variant", finding.variant},
                         {"severity", to_string(finding.severity)},
                         {"past", finding.past},
                         {"readings", say.readings(finding)},
                         {"remedy", remedy_json(say, say.condition(finding), finding.remedy)},
                         {"otherwise",
                          remedy_json(say, say.second_condition(finding), finding.otherwise)}});
        }
        list.push_back(std::move(json));
    }
    return list;
}

nlohmann::ordered_json change_json(const Snapshot& snapshot, const ::health::Change& change) {
    using Json = nlohmann::ordered_json;
    const ::health::Event& event = change.event;
    const auto* ring = event.as<::health::Membership>();
    const ::health::Membership none;
    const ::health::Membership& nodes = ring != nullptr ? *ring : none;
    return {{"kind", to_string(event.kind())},
            {"time_ms", event.stamp().time},
            {"ring_id", ring != nullptr ? Json(ring->ring) : Json()},
            {"members", nodes_json(snapshot, nodes.members)},
            {"joined", nodes_json(snapshot, nodes.joined)},
            {"left", nodes_json(snapshot, nodes.left)},
            {"quorate", change.quorate ? Json(*change.quorate) : Json()},
            {"text", Sentences(snapshot).change(change)},
            {"causes", findings_json(snapshot, change.findings, Tense::kPast)}};
}

}  // namespace

std::string problem_text(const Snapshot& snapshot, const ::health::Finding& finding) {
    return finding_text(Sentences(snapshot), finding, Tense::kPresent);
}

nlohmann::ordered_json problem_json(const Snapshot& snapshot, const ::health::Finding& finding) {
    return findings_json(snapshot, {finding}, Tense::kPresent).front();
}

std::string files_sentence(const FilesStatus& files) {
    if (files.reason == kCfsdUnused) {
        return {};
    }
    if (files.reason == kRingNoAnswer) {
        return "Writes to /etc/pve wait as long as totemd does not answer.";
    }
    return files.writable ? "/etc/pve is writable."
                          : "/etc/pve is not writable: " + printable_path(files.reason_text) + '.';
}

std::string explanation_text(const Snapshot& snapshot, std::size_t count) {
    const Sentences say(snapshot);
    std::string text;
    const bool full =
        snapshot.files.writable && has(snapshot.health.problems, ::health::Cause::kFilesFull);
    const std::string files = full ? "/etc/pve is full." : files_sentence(snapshot.files);
    for (const std::string& line :
         {say.quorum(), files, timers_note(snapshot), records_note(snapshot), votes_note(snapshot),
          paused_device_note(snapshot)}) {
        text += line.empty() ? "" : line + '\n';
    }
    text += snapshot.health.problems.empty() ? "No problem is known now.\n" : "";
    text += section(say, "Problems now", snapshot.health.problems) +
            section(say, "Warnings", snapshot.health.warnings);
    const auto changes = newest_changes(snapshot, count);
    if (!changes.empty()) {
        text += "\nRecent changes, newest first\n----------------------------";
    } else if (count > 0) {
        text += "No membership change is on record.\n";
    }
    for (const ::health::Change& change : changes) {
        text += '\n' + moment_text(change.event.stamp().time) + "  " + say.change(change) + '\n';
        for (const ::health::Finding& finding : change.findings) {
            text += finding_text(say, finding, Tense::kPast);
        }
    }
    return text;
}

std::string explanation_json(const Snapshot& snapshot, std::size_t count) {
    auto changes = nlohmann::ordered_json::array();
    for (const ::health::Change& change : newest_changes(snapshot, count)) {
        changes.push_back(change_json(snapshot, change));
    }
    const bool frozen = snapshot.facts.ring == ::health::Presence::kNoAnswer;
    const char* absent = frozen ? "no_answer" : "not_running";
    nlohmann::ordered_json json{{"daemon", snapshot.ring.view ? "running" : absent},
                                {"quorate", snapshot.facts.votes.quorate},
                                {"text", Sentences(snapshot).quorum()},
                                {"note", records_note(snapshot)},
                                {"timers", timers_note(snapshot)},
                                {"votes_note", votes_note(snapshot)},
                                {"members", nodes_json(snapshot, snapshot.facts.members())},
                                {"missing", nodes_json(snapshot, snapshot.facts.missing())}};
    json.update(health_json(snapshot));
    json["changes"] = changes;
    return json_output(json);
}

nlohmann::ordered_json health_json(const Snapshot& snapshot) {
    return {{"asleep", nodes_json(snapshot, snapshot.facts.sleepers())},
            {"keepers", nodes_json(snapshot, snapshot.facts.keepers())},
            {"witnesses", nodes_json(snapshot, snapshot.facts.witnesses())},
            {"device_paused", snapshot.facts.device.paused},
            {"device_note", paused_device_note(snapshot)},
            {"files", files_json(snapshot.files, files_advice(snapshot))},
            {"problems", findings_json(snapshot, snapshot.health.problems, Tense::kPresent)},
            {"warnings", findings_json(snapshot, snapshot.health.warnings, Tense::kPresent)}};
}

}  // namespace totemctl::health
