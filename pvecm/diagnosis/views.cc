#include "pvecm/diagnosis/views.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>

#include "totem/core/text.h"
#include "totemctl/engine/quorum_text.h"
#include "totemctl/health/explanation.h"
#include "totemctl/health/files_text.h"
#include "totemctl/health/sentences.h"
#include "totemctl/health/status_blocks.h"

namespace pvecm {

namespace {

using totemctl::health::files_sentence;
using totemctl::health::Sentences;
using totemctl::health::Snapshot;
using StampedPath = health::Stamped<health::Path>;

// The problems and warnings that are not over, and for which `wanted` holds.
template <typename Wanted>
std::vector<const health::Finding*> lasting(const Snapshot& snapshot, const Wanted& wanted) {
    std::vector<const health::Finding*> found;
    for (const auto* list : {&snapshot.health.problems, &snapshot.health.warnings}) {
        for (const health::Finding& finding : *list) {
            found.push_back(&finding);
        }
    }
    std::erase_if(found, [&](const health::Finding* each) { return each->past || !wanted(*each); });
    return found;
}

bool disk_is_behind(const Snapshot& snapshot, totem::NodeId node) {
    const auto is_behind = [node](const health::Finding& finding) {
        return problem_of(finding).name == "disk_behind" && health::contains(finding.nodes, node);
    };
    return !lasting(snapshot, is_behind).empty();
}

// A path that works is marked only if health complains of it: a distant backup link is no trouble.
Tone path_tone(const Snapshot& snapshot, const StampedPath& path) {
    if (path.state == health::PathState::kDown) {
        return Tone::kTrouble;
    }
    const auto cites = [&path](const health::Finding& finding) {
        return std::ranges::contains(finding.evidence, health::Event(path));
    };
    return lasting(snapshot, cites).empty() ? Tone::kPlain : Tone::kWarning;
}

Tone files_tone(const totemctl::health::FilesStatus& files) {
    return files.writable || files.reason == totemctl::health::kCfsdUnused ? Tone::kPlain
                                                                           : Tone::kTrouble;
}

std::string path_cell(const health::Path& path, bool figures) {
    std::string text = path.state.text;
    if (figures && path.latency_us) {
        text += totem::text(" {:.2f} ms", static_cast<double>(*path.latency_us) / 1000);
    }
    if (figures && path.state != health::PathState::kDown &&
        std::max(path.loss_in, path.loss_out) > 0) {
        text += totem::text(", loss {} % in, {} % out", path.loss_in.value_or(0),
                            path.loss_out.value_or(0));
    }
    if (const health::Number mtu = path.mtu_in ? path.mtu_in : path.mtu_out) {
        text += totem::text(", MTU {}", *mtu);
    }
    return text;
}

bool is_off_on_purpose(const health::NodeFacts& node) { return node.asleep && !node.member; }

std::vector<const StampedPath*> shown_paths(const Snapshot& snapshot,
                                            const health::NodeFacts& node) {
    return is_off_on_purpose(node) ? std::vector<const StampedPath*>{} : snapshot.paths(node.id);
}

std::string state_cell(const Snapshot& snapshot, const health::NodeFacts& node, bool figures) {
    if (is_off_on_purpose(node)) {
        return "asleep";
    }
    const std::string marks = std::string(node.asleep ? ", asleep" : "") +
                              (node.keeper ? ", keeper" : "") + (node.witness ? ", witness" : "") +
                              (disk_is_behind(snapshot, node.id) ? ", disk behind" : "");
    if (node.id == snapshot.facts.self) {
        return "this node" + marks;
    }
    std::string text = node.member ? "member" : "missing";
    const auto* peer = snapshot.peer(node.id);
    if (peer != nullptr && peer->via != totem::kNoNode) {
        text += ", through " + Sentences(snapshot).name(peer->via);
    } else if (peer != nullptr && figures && peer->heard && !hears(*peer)) {
        text += ", silent for " + totemctl::health::seconds_text(*peer->heard);
    }
    return text + marks;
}

TableRow node_row(const Snapshot& snapshot, const health::NodeFacts& node, bool figures) {
    const Tone disk = disk_is_behind(snapshot, node.id) ? Tone::kWarning : Tone::kPlain;
    return {{std::to_string(totem::raw(node.id)), Sentences(snapshot).name(node.id),
             state_cell(snapshot, node, figures)},
            node.member || node.asleep ? disk : Tone::kTrouble};
}

std::string network_title(const health::Path& path) {
    return totem::text("Network {}", path.network.value_or(0));
}

ScreenLines wide_table(const Snapshot& snapshot, bool figures) {
    const TableRow titles{{"Id", "Name", "State"}};
    std::vector<TableRow> rows{titles};
    for (const health::NodeFacts& node : snapshot.facts.nodes) {
        TableRow row = node_row(snapshot, node, figures);
        TableRow heading = titles;
        for (const auto* path : shown_paths(snapshot, node)) {
            row.cells.push_back(path_cell(*path, figures));
            row.tone = std::max(row.tone, path_tone(snapshot, *path));
            heading.cells.push_back(network_title(*path));
        }
        if (heading.cells.size() > rows.front().cells.size()) {
            rows.front() = heading;
        }
        rows.push_back(std::move(row));
    }
    return aligned(rows);
}

ScreenLines narrow_table(const Snapshot& snapshot, bool figures) {
    std::vector<TableRow> rows{{{"Id", "Name", "State"}}};
    for (const health::NodeFacts& node : snapshot.facts.nodes) {
        rows.push_back(node_row(snapshot, node, figures));
        for (const auto* path : shown_paths(snapshot, node)) {
            rows.push_back({{"", "  " + network_title(*path), path_cell(*path, figures)},
                            path_tone(snapshot, *path)});
        }
    }
    return aligned(rows);
}

// A pause or a write that is over comes with its time.
void add_problem(ScreenLines& lines, const Sentences& say, const health::Finding& finding) {
    using totemctl::health::Tense;
    lines.push_back(
        {"Problem: " + say.cause(finding, finding.past ? Tense::kPast : Tense::kPresent),
         finding.past ? Tone::kWarning : Tone::kTrouble});
    for (const health::Event& event : finding.evidence) {
        const auto* write = event.as<health::Disk>();
        if (event.is<health::Paused>() ||
            (write != nullptr && write->progress == health::Progress::kDone)) {
            lines.push_back({"  - " + say.event(event)});
        }
    }
}

std::size_t rows_of(const ScreenLines& lines, const Screen& screen) {
    return static_cast<std::size_t>(std::ranges::count(screen.printed(lines), '\n'));
}

// As many problems and warnings as fit into `rows`, and at least one.
ScreenLines findings_within(const Snapshot& snapshot, const Screen& screen, std::size_t rows) {
    const Sentences say(snapshot);
    const auto& [problems, warnings] = snapshot.health;
    const std::size_t all = problems.size() + warnings.size();
    for (std::size_t shown = all;; --shown) {
        ScreenLines lines;
        for (std::size_t i = 0; i < std::min(shown, problems.size()); ++i) {
            add_problem(lines, say, problems[i]);
        }
        for (std::size_t i = 0; problems.size() + i < shown; ++i) {
            lines.push_back({"Warning: " + say.problem(warnings[i]), Tone::kWarning});
        }
        if (shown < all) {
            lines.push_back({totem::text("{} more in 'pvecm explain'.", all - shown)});
        }
        if (shown <= 1 || rows_of(lines, screen) <= rows) {
            return lines;
        }
    }
}

void add_remedies(ScreenLines& lines, const Sentences& say,
                  const std::vector<const health::Finding*>& findings) {
    for (const health::Finding* finding : findings) {
        lines.push_back({""});
        lines.push_back({say.problem(*finding), Tone::kWarning});
        for (const std::string& line : say.what_to_do(*finding)) {
            lines.push_back({"  " + line});
        }
    }
}

std::string path_state(const health::Path& path, Tone tone) {
    if (tone == Tone::kWarning) {
        return "degraded";
    }
    return path.state == health::PathState::kDegraded ? "up" : path.state.text;
}

using NodesByState = std::map<std::string, health::Nodes>;

std::string link_state(const Sentences& say, NodesByState states) {
    states.erase("up");
    const auto state_text = [&say](const auto& each) {
        return each.first + " to " + say.names(each.second);
    };
    return states.empty() ? "up" : totem::joined(states, ", ", state_text);
}

// Such as "link 0 up; link 1 down to pve3". A node that is off says nothing about the links.
ScreenLine links_summary(const Snapshot& snapshot) {
    std::map<std::int64_t, NodesByState> links;
    Tone worst = Tone::kPlain;
    for (const totem::NodeId node : snapshot.facts.members()) {
        for (const auto* path : snapshot.paths(node)) {
            const Tone tone = path_tone(snapshot, *path);
            links[path->network.value_or(0)][path_state(*path, tone)].push_back(node);
            worst = std::max(worst, tone);
        }
    }
    std::string text = totem::joined(links, "; ", [&snapshot](const auto& link) {
        return totem::text("link {} {}", link.first, link_state(Sentences(snapshot), link.second));
    });
    if (text.empty()) {
        text = snapshot.facts.members().size() == 1 ? "no other member" : "not measured";
    }
    return {"Links:   " + text, worst};
}

bool concerns_links(const health::Finding& finding) {
    using health::Cause;
    constexpr std::array kCauses{
        Cause::kInterfaceDown, Cause::kNoRoute,        Cause::kFirewall,    Cause::kNetworkCut,
        Cause::kOneWay,        Cause::kLoss,           Cause::kMtu,         Cause::kLatency,
        Cause::kNoMulticast,   Cause::kNetworkMissing, Cause::kLastNetwork, Cause::kUnsteadyNetwork,
        Cause::kSlowRoundTrip, Cause::kFlapping,       Cause::kSilent,      Cause::kIsolated};
    return std::ranges::contains(kCauses, finding.cause);
}

bool concerns_device(const health::Finding& finding) {
    using health::Cause;
    constexpr std::array kCauses{Cause::kDeviceDown, Cause::kDeviceNoVote, Cause::kDevicePaused,
                                 Cause::kDeviceCertificates};
    return std::ranges::contains(kCauses, finding.cause);
}

std::string device_cell(health::Device device) {
    switch (device) {
        case health::Device::kVotes:
            return "votes";
        case health::Device::kNoVote:
            return "gives no vote";
        case health::Device::kWaiting:
            return "waits for qnetd's decision";
        case health::Device::kSilent:
            return "corosync-qdevice waits for qnetd, or does not answer";
        case health::Device::kDown:
        case health::Device::kNone:
            break;
    }
    return "corosync-qdevice does not run, or does not answer";
}

const char* device_word(const health::NodeFacts& node) {
    switch (node.device) {
        case health::Device::kVotes:
            return "votes";
        case health::Device::kNoVote:
            return "no_vote";
        case health::Device::kWaiting:
            return "waiting";
        case health::Device::kSilent:
            return "silent";
        case health::Device::kDown:
        case health::Device::kNone:
            break;
    }
    return node.member ? "down" : "unknown";
}

nlohmann::ordered_json node_json(const health::NodeFacts& node) {
    return {{"id", totem::raw(node.id)},
            {"name", node.name},
            {"member", node.member},
            {"asleep", node.asleep}};
}

nlohmann::ordered_json link_json(const health::NodeFacts& node, const health::Path& path) {
    const auto or_null = [](const health::Number& number) {
        return number ? nlohmann::ordered_json(*number) : nlohmann::ordered_json();
    };
    return {{"link", path.network.value_or(0)},
            {"to", node_json(node)},
            {"state", path.state.text},
            {"latency_us", or_null(path.latency_us)},
            {"loss_in_percent", or_null(path.loss_in)},
            {"loss_out_percent", or_null(path.loss_out)},
            {"mtu", or_null(path.mtu_in ? path.mtu_in : path.mtu_out)}};
}

template <typename Wanted>
nlohmann::ordered_json lasting_json(const Snapshot& snapshot, const Wanted& wanted) {
    auto list = nlohmann::ordered_json::array();
    for (const health::Finding* finding : lasting(snapshot, wanted)) {
        list.push_back(problem_json(snapshot, *finding));
    }
    return list;
}

}  // namespace

ScreenLines watch_view(const Snapshot& snapshot, bool figures, const Screen& screen) {
    const Sentences say(snapshot);
    ScreenLines lines{{say.quorum(), snapshot.exit_status() == 0 ? Tone::kPlain : Tone::kTrouble}};
    if (const std::string line = files_sentence(snapshot.files); !line.empty()) {
        lines.push_back({line, files_tone(snapshot.files)});
    }
    ScreenLines table;
    if (snapshot.ring.view) {
        table = wide_table(snapshot, figures);
        if (rows_of(table, screen) > table.size()) {
            table = narrow_table(snapshot, figures);
        }
        table.insert(
            table.begin(),
            {ScreenLine{""}, ScreenLine{"Ring " + totemctl::ring_text(snapshot.ring.view->ring)}});
    }
    // A long list of problems must not push the table off a terminal, nor a long table the list.
    constexpr std::size_t kFrame = 3;  // the date, and the rows that Screen::redrawn() keeps free
    const std::size_t taken = kFrame + rows_of(lines, screen) + rows_of(table, screen);
    const std::size_t rows =
        std::max(screen.height - std::min(screen.height, taken), screen.height / 3);
    std::ranges::copy(findings_within(snapshot, screen, rows), std::back_inserter(lines));
    std::ranges::copy(table, std::back_inserter(lines));
    return lines;
}

ScreenLines summary_view(const Snapshot& snapshot) {
    constexpr std::array kLevels{"OK", "WARNING; see 'pvecm explain'",
                                 "CRITICAL; see 'pvecm explain'"};
    const auto level = static_cast<std::size_t>(snapshot.health.level());
    const std::string files = files_sentence(snapshot.files);
    return {
        {""},
        links_summary(snapshot),
        {"Files:   " + (files.empty() ? "cfsd is not in use" : files), files_tone(snapshot.files)},
        {std::string("Health:  ") + kLevels.at(level), static_cast<Tone>(level)},
        {"For a live view, run: pvecm status -watch"}};
}

ScreenLines links_view(const Snapshot& snapshot) {
    const Sentences say(snapshot);
    std::vector<TableRow> rows{
        {{"Link", "To", "State, as " + say.name(snapshot.facts.self) + " sees it"}}};
    for (const health::NodeFacts& node : snapshot.facts.nodes) {
        for (const auto* path : shown_paths(snapshot, node)) {
            rows.push_back({{std::to_string(path->network.value_or(0)), say.name(node.id),
                             path_cell(*path, true) + (node.member ? "" : " (no member)")},
                            path_tone(snapshot, *path)});
        }
    }
    std::stable_sort(rows.begin() + 1, rows.end(), [](const TableRow& a, const TableRow& b) {
        return a.cells.front() < b.cells.front();
    });
    ScreenLines lines = aligned(rows);
    if (rows.size() == 1) {
        const bool asleep = snapshot.facts.sleepers().size() + 1 == snapshot.facts.nodes.size() &&
                            !snapshot.facts.sleepers().empty();
        lines.front().text = asleep
                                 ? "All other nodes are asleep."
                                 : "No link to another node is measured. See: corosync-cfgtool -s";
    }
    add_remedies(lines, say, lasting(snapshot, concerns_links));
    return lines;
}

ScreenLines device_view(const Snapshot& snapshot) {
    const health::VoteFacts& votes = snapshot.facts.votes;
    if (votes.device == 0 && votes.device_host.empty()) {
        return {{"This cluster has no quorum device. To add one: pvecm qdevice setup ADDRESS"}};
    }
    const Sentences say(snapshot);
    if (snapshot.facts.device.paused) {
        ScreenLines lines{{totemctl::health::paused_device_note(snapshot)}, {say.quorum()}};
        add_remedies(lines, say, lasting(snapshot, concerns_device));
        return lines;
    }
    const std::string place = votes.device_host.empty()
                                  ? ""
                                  : " at " + totemctl::health::printable_path(votes.device_host);
    ScreenLines lines{{totem::text("The quorum device{} has {}{}", place, votes.device,
                                   votes.device == 1 ? " vote." : " votes.")},
                      {say.quorum()},
                      {""}};
    std::vector<TableRow> rows{{{"Node", "Device"}}};
    for (const health::NodeFacts& node : snapshot.facts.nodes) {
        const std::string absent = node.asleep ? "unknown (asleep)" : "unknown (no member)";
        const bool fine = node.device == health::Device::kVotes || is_off_on_purpose(node);
        rows.push_back({{say.name(node.id), node.member ? device_cell(node.device) : absent},
                        fine ? Tone::kPlain : Tone::kTrouble});
    }
    std::ranges::copy(aligned(rows), std::back_inserter(lines));
    add_remedies(lines, say, lasting(snapshot, concerns_device));
    return lines;
}

std::string links_view_json(const Snapshot& snapshot) {
    auto links = nlohmann::ordered_json::array();
    for (const health::NodeFacts& node : snapshot.facts.nodes) {
        for (const auto* path : shown_paths(snapshot, node)) {
            links.push_back(link_json(node, *path));
        }
    }
    return totemctl::health::json_output({{"node_id", totem::raw(snapshot.facts.self)},
                                          {"links", links},
                                          {"findings", lasting_json(snapshot, concerns_links)}});
}

std::string device_view_json(const Snapshot& snapshot) {
    const health::Facts& facts = snapshot.facts;
    const bool configured = facts.votes.device != 0 || !facts.votes.device_host.empty();
    auto nodes = nlohmann::ordered_json::array();
    for (const health::NodeFacts& node : facts.nodes) {
        if (configured && !facts.device.paused) {
            nodes.push_back(node_json(node));
            nodes.back()["device"] = device_word(node);
        }
    }
    return totemctl::health::json_output({{"configured", configured},
                                          {"paused", facts.device.paused},
                                          {"note", totemctl::health::paused_device_note(snapshot)},
                                          {"host", facts.votes.device_host},
                                          {"votes", facts.votes.device},
                                          {"quorate", facts.votes.quorate},
                                          {"nodes", nodes},
                                          {"findings", lasting_json(snapshot, concerns_device)}});
}

}  // namespace pvecm
