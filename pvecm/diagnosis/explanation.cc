#include "pvecm/diagnosis/explanation.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "pvecm/conflict/files_report.h"
#include "pvecm/diagnosis/sentences.h"

namespace pvecm {

namespace {

std::vector<diagnosis::Change> newest_changes(const Snapshot& snapshot, std::size_t count) {
    auto changes = explain_changes(snapshot.records, count);
    std::reverse(changes.begin(), changes.end());
    return changes;
}

std::string records_note(const Snapshot& snapshot) {
    if (!snapshot.records_problem.empty()) {
        return "The records cannot be read: " + snapshot.records_problem + '.';
    }
    if (snapshot.view && !snapshot.recording) {
        return "The ring daemon of this node is corosync or an older totemd, which keeps no "
               "records. Run 'pvecm explain' on a node with a current totemd.";
    }
    return {};
}

// A large cluster has a sighting by every node; --json has them all.
std::string finding_text(const Sentences& say, const diagnosis::Finding& finding, Tense tense) {
    constexpr std::size_t kEvidenceMax = 6;
    std::string text = "  " + say.cause(finding, tense) + '\n';
    const std::size_t shown = std::min(kEvidenceMax, finding.evidence.size());
    for (std::size_t i = 0; i < shown; ++i) {
        text += "    - " + say.event(finding.evidence[i]) + '\n';
    }
    if (const std::size_t more = finding.evidence.size() - shown; more > 0) {
        text += "    - " + std::to_string(more) + " more in 'pvecm explain --json'.\n";
    }
    const std::string advice = say.advice(finding);
    return advice.empty() ? text : text + "    " + advice + '\n';
}

nlohmann::ordered_json nodes_json(const Snapshot& snapshot, const diagnosis::Nodes& nodes) {
    auto list = nlohmann::ordered_json::array();
    for (const totem::NodeId node : nodes) {
        const auto name = snapshot.names.find(node);
        list.push_back(
            {{"id", totem::raw(node)}, {"name", name == snapshot.names.end() ? "" : name->second}});
    }
    return list;
}

nlohmann::ordered_json evidence_json(const Sentences& say, const diagnosis::Event& event) {
    nlohmann::ordered_json json{
        {"kind", to_string(event.kind)}, {"node", totem::raw(event.node)}, {"time_ms", event.time}};
    if (event.peer != totem::kNoNode) {
        json["peer"] = totem::raw(event.peer);
    }
    if (event.network) {
        json["network"] = *event.network;
    }
    if (event.heard) {
        json["heard_ms"] = event.time - *event.heard;
    }
    json["text"] = say.event(event);
    return json;
}

nlohmann::ordered_json findings_json(const Snapshot& snapshot,
                                     const std::vector<diagnosis::Finding>& findings, Tense tense) {
    const Sentences say(snapshot.names);
    auto list = nlohmann::ordered_json::array();
    for (const diagnosis::Finding& finding : findings) {
        auto evidence = nlohmann::ordered_json::array();
        for (const diagnosis::Event& event : finding.evidence) {
            evidence.push_back(evidence_json(say, event));
        }
        list.push_back({{"cause", to_string(finding.cause)},
                        {"nodes", nodes_json(snapshot, finding.nodes)},
                        {"others", nodes_json(snapshot, finding.others)},
                        {"text", say.cause(finding, tense)},
                        {"evidence", evidence},
                        {"advice", say.advice(finding)}});
    }
    return list;
}

nlohmann::ordered_json change_json(const Snapshot& snapshot, const diagnosis::Change& change) {
    using Json = nlohmann::ordered_json;
    const diagnosis::Event& event = change.event;
    const bool ring = event.kind == diagnosis::Kind::kMembership;
    return {{"kind", to_string(event.kind)},
            {"time_ms", event.time},
            {"ring_id", ring ? Json(event.text) : Json()},
            {"members", nodes_json(snapshot, event.members)},
            {"joined", nodes_json(snapshot, event.joined)},
            {"left", nodes_json(snapshot, event.left)},
            {"quorate", change.quorate ? Json(*change.quorate) : Json()},
            {"text", Sentences(snapshot.names).change(change)},
            {"causes", findings_json(snapshot, change.findings, Tense::kPast)}};
}

}  // namespace

std::string files_sentence(const FilesStatus& files) {
    if (files.reason == kCfsdUnused) {
        return {};
    }
    if (files.reason == kRingNoAnswer) {
        return "Writes to /etc/pve wait as long as totemd does not answer.";
    }
    return files.writable ? "/etc/pve is writable."
                          : "/etc/pve is not writable: " + printable_path(files.reason_text) +
                                ". See 'pvecm status'.";
}

std::string explanation_text(const Snapshot& snapshot, std::size_t count) {
    const Sentences say(snapshot.names);
    std::string text;
    for (const std::string& line :
         {say.quorum(snapshot), files_sentence(snapshot.files), records_note(snapshot)}) {
        text += line.empty() ? "" : line + '\n';
    }
    if (!snapshot.problems.empty()) {
        text += "\nProblems now\n------------\n";
    } else if (snapshot.recording) {
        text += "No problem is known now.\n";
    }
    for (const diagnosis::Finding& finding : snapshot.problems) {
        text += finding_text(say, finding, Tense::kPresent);
    }
    const auto changes = newest_changes(snapshot, count);
    if (!changes.empty()) {
        text += "\nRecent changes, newest first\n----------------------------";
    } else if (count > 0) {
        text += "No membership change is on record.\n";
    }
    for (const diagnosis::Change& change : changes) {
        text += '\n' + moment_text(change.event.time) + "  " + say.change(change) + '\n';
        for (const diagnosis::Finding& finding : change.findings) {
            text += finding_text(say, finding, Tense::kPast);
        }
    }
    return text;
}

std::string explanation_json(const Snapshot& snapshot, std::size_t count) {
    auto changes = nlohmann::ordered_json::array();
    for (const diagnosis::Change& change : newest_changes(snapshot, count)) {
        changes.push_back(change_json(snapshot, change));
    }
    const char* absent = snapshot.running ? "no_answer" : "not_running";
    return json_output({{"daemon", snapshot.view ? "running" : absent},
                        {"quorate", snapshot.view && snapshot.view->quorate},
                        {"text", Sentences(snapshot.names).quorum(snapshot)},
                        {"note", records_note(snapshot)},
                        {"members", nodes_json(snapshot, snapshot.members)},
                        {"missing", nodes_json(snapshot, snapshot.missing)},
                        {"files", files_json(snapshot.files)},
                        {"problems", findings_json(snapshot, snapshot.problems, Tense::kPresent)},
                        {"changes", changes}});
}

}  // namespace pvecm
