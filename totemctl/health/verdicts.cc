#include "totemctl/health/verdicts.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>
#include <thread>

#include "cfs/control/client.h"
#include "cfs/control/start_check.h"
#include "health/checks.h"
#include "health/redundancy.h"
#include "totem/core/decimal.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totemctl/engine/quorum_text.h"
#include "totemctl/health/explanation.h"
#include "totemctl/health/files_text.h"
#include "totemctl/health/sentences.h"
#include "totemctl/health/status_blocks.h"

namespace totemctl::health {

namespace {

using Result = ::health::Outlook::Result;

std::string loss_of_quorum(const Snapshot& snapshot, const ::health::Outlook& outlook) {
    const Sentences say(snapshot);
    const ::health::Facts& facts = snapshot.facts;
    if (!facts.votes.quorate) {
        return say.quorum();
    }
    if (facts.members().size() == 1) {
        return "It is the only member.";
    }
    return totem::text(
        "The others would lose quorum: {} would be left, and {} are needed.{}",
        votes_text(outlook.votes), facts.votes.needed,
        facts.missing().empty() ? "" : " Missing: " + say.names(facts.missing()) + '.');
}

// Sleeping needs /etc/pve. With a quorum device it changes no vote, and so would not help.
std::string sleep_offer(const Snapshot& snapshot, const ::health::Outlook& outlook,
                        totem::NodeId node) {
    const ::health::Facts& facts = snapshot.facts;
    const auto stays = [node](const ::health::NodeFacts& other) {
        return other.member && !other.asleep && other.id != node;
    };
    std::error_code ignored;
    if ((outlook.result != Result::kLosesQuorum && outlook.result != Result::kLosesWrites) ||
        !outlook.lacking.empty() || !facts.votes.quorate || facts.votes.device != 0 ||
        facts.votes.expected < facts.votes.configured || facts.where(stays).empty() ||
        !std::filesystem::exists(snapshot.mount + "/corosync.conf", ignored)) {
        return {};
    }
    const Sentences say(snapshot);
    std::string commands;
    for (const totem::NodeId missing : facts.missing()) {
        commands += say.tool() + " sleep " + totem::shell_word(say.name(missing)) + " && ";
    }
    return " To let the others go on without it, first run: " + commands + say.tool() + " sleep " +
           totem::shell_word(say.name(node));
}

std::string outlook_text(const Snapshot& snapshot, const ::health::Outlook& outlook) {
    const Sentences say(snapshot);
    const std::string keep = snapshot.facts.replicas.empty()
                                 ? "quorum."
                                 : "quorum, and " + snapshot.mount + " stays writable.";
    switch (outlook.result) {
        case Result::kSafe:
            return "The others keep " + keep;
        case Result::kAway:
            return "It is away already. The others have " + keep;
        case Result::kLosesQuorum:
            return loss_of_quorum(snapshot, outlook);
        case Result::kLosesWrites:
            return snapshot.mount + " would be read-only" +
                   (outlook.lacking.empty() ? ": too few nodes would be left."
                                            : ", because cfsd is not up to date on " +
                                                  say.names(outlook.lacking) + '.');
        case Result::kSplitsRing:
            return "It relays between members that do not reach each other.";
        case Result::kUnsteady:
            return "The others would depend on " + say.names(outlook.lacking) +
                   ", whose contact with the ring has not been steady. See '" + say.tool() +
                   " explain'.";
        case Result::kUnknown:
            break;
    }
    const ::health::Finding* blocker = snapshot.health.blocker();
    return (blocker != nullptr ? say.problem(*blocker) : "This node cannot ask the others.") +
           " Ask on another node.";
}

// A name wins over an id.
const ::health::NodeFacts* node_called(const Snapshot& snapshot, const std::string& word) {
    for (const auto& [id, name] : snapshot.names) {
        if (name == word && !word.empty() && snapshot.facts.find(id) != nullptr) {
            return snapshot.facts.find(id);
        }
    }
    const auto& nodes = snapshot.facts.nodes;
    const auto found = std::ranges::find_if(nodes, [&word](const ::health::NodeFacts& node) {
        return std::to_string(raw(node.id)) == totem::without_leading_zeros(word) ||
               (node.address == word && !word.empty());
    });
    return found == nodes.end() ? nullptr : &*found;
}

// Whether the cfsd of both nodes has just answered, and is of a release that has the start check.
bool can_check_start(const ::health::Facts& facts, totem::NodeId node) {
    return std::ranges::count_if(facts.replicas, [&](const ::health::ReplicaFacts& replica) {
               return (replica.node == node || replica.node == facts.self) &&
                      replica.presence == ::health::Presence::kRunning &&
                      replica.release == facts.release;
           }) == 2;
}

// As start_verdict(), through the cfsd of both nodes; 1 if the answer does not come.
Verdict member_start_verdict(const Snapshot& snapshot, totem::NodeId node) {
    namespace control = cfs::control;
    const Sentences say(snapshot);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    control::Request request{std::string(control::kStartCheck), raw(node)};
    const std::string ask_there = "Run '" + say.tool() + " explain' on " + say.name(node) + '.';
    while (std::chrono::steady_clock::now() < deadline) {
        const auto reply = control::call(snapshot.cfsd_socket, request, std::chrono::seconds(5));
        if (!reply && request.offset == 0 && !can_check_start(snapshot.facts, node)) {
            return {.note =
                        "Not checked: whether it would start again. That needs a current cfsd on "
                        "both nodes. " +
                        ask_there + '\n'};
        }
        if (!reply && reply.error().kind != control::CallError::Kind::kNoReply) {
            break;
        }
        if (reply && reply->next == 0) {
            return {reply->data, reply->data.empty() ? 0 : 2};
        }
        request.offset = reply ? reply->next : request.offset;
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    return {"The check whether it would start again did not finish. " + ask_there, 1};
}

// The text is only the reason.
Verdict judge_reboot(const Snapshot& snapshot, totem::NodeId node) {
    const ::health::Outlook outlook = outlook_without(snapshot.facts, node);
    Verdict verdict;
    if (outlook.result == Result::kSafe) {
        verdict = node == snapshot.facts.self ? start_verdict(snapshot)
                                              : member_start_verdict(snapshot, node);
    } else if (outlook.result != Result::kAway) {
        verdict.exit_status = outlook.result == Result::kUnknown ? 1 : 2;
    }
    verdict.text = verdict.text.empty()
                       ? outlook_text(snapshot, outlook) + sleep_offer(snapshot, outlook, node)
                       : printable_path(verdict.text.substr(0, verdict.text.find('\n')));
    return verdict;
}

}  // namespace

Verdict start_verdict(const Snapshot& snapshot) {
    const Sentences say(snapshot);
    Lines lines;
    for (const ::health::Finding& finding : reboot_obstacles(snapshot.facts)) {
        lines.push_back(say.problem(finding));
        const Lines readings = say.readings(finding);
        lines.insert(lines.end(), readings.begin(), readings.end());
    }
    return lines.empty() ? Verdict{} : Verdict{one_line(lines) + '\n', 2};
}

Verdict health_verdict(const Snapshot& snapshot, bool json) {
    constexpr std::array kLevels{"OK", "WARNING", "CRITICAL"};
    const Sentences say(snapshot);
    const ::health::Health& health = snapshot.health;
    const std::size_t count = health.problems.size() + health.warnings.size();
    std::string text;
    if (count == 0) {
        const std::string files = files_sentence(snapshot.files);
        text = say.quorum() + (files.empty() ? "" : ' ' + files);
    } else {
        const bool warning_first =
            !health.warnings.empty() && (health.problems.empty() || health.problems.front().past);
        text = say.problem(warning_first ? health.warnings.front() : health.problems.front());
        text += count == 1 ? " See '" : totem::text(" {} more in '", count - 1);
        text += say.tool() + " explain'.";
    }
    const std::string level = kLevels.at(static_cast<std::size_t>(health.level()));
    if (json) {
        const nlohmann::ordered_json all = health_json(snapshot);
        return {json_output({{"status", level},
                             {"level", health.level()},
                             {"text", text},
                             {"problems", all["problems"]},
                             {"warnings", all["warnings"]}}),
                health.level()};
    }
    std::ranges::replace(text, '|', '/');  // it starts a plugin's performance data
    return {totem::text("{}: {} | problems={} warnings={}\n", level, text, health.problems.size(),
                        health.warnings.size()),
            health.level()};
}

totem::Result<Verdict> reboot_verdict(const Snapshot& snapshot, const std::string& node,
                                      bool json) {
    const Sentences say(snapshot);
    const ::health::NodeFacts* found = node_called(snapshot, node);
    if (found == nullptr && snapshot.ring.view) {
        ::health::Nodes all;
        for (const ::health::NodeFacts& each : snapshot.facts.nodes) {
            all.push_back(each.id);
        }
        return std::unexpected{"--without '" + printable_path(node) +
                               "': no such node. The cluster has " + say.names(all)};
    }
    const std::string name = found == nullptr ? printable_path(node) : say.name(found->id);
    Verdict verdict = judge_reboot(snapshot, found == nullptr ? totem::kNoNode : found->id);
    const bool safe = verdict.exit_status == 0;
    const bool would_return = safe && verdict.note.empty() && found != nullptr && found->member;
    verdict.text = (verdict.exit_status == 1 ? "It is not known whether " : "") + name +
                   (verdict.exit_status == 2 ? " cannot" : " can") + " be rebooted now. " +
                   verdict.text;
    verdict.text = json ? json_output({{"node", name},
                                       {"can_reboot", safe},
                                       {"restart_checked", would_return},
                                       {"text", verdict.text}})
                        : verdict.text + '\n';
    return verdict;
}

}  // namespace totemctl::health
