#include "totemctl/health/status_blocks.h"

#include <algorithm>
#include <array>

#include "health/checks.h"
#include "totemctl/engine/quorum_text.h"
#include "totemctl/health/files_text.h"

namespace totemctl::health {

namespace {

using ::health::Cause;
using ::health::Finding;

bool is_unwritable(const FilesStatus& files) {
    return !files.writable && files.reason != kCfsdUnused;
}

// The problem that this node's cfsd has itself; null if it only follows from another.
const Finding* own_files_problem(const Snapshot& snapshot) {
    constexpr std::array kCauses{Cause::kFilesDown, Cause::kFilesHung, Cause::kReadOnly,
                                 Cause::kCatchingUp};
    const auto& problems = snapshot.health.problems;
    const auto found = std::ranges::find_if(problems, [&](const Finding& finding) {
        return std::ranges::count(kCauses, finding.cause) != 0 &&
               ::health::contains(finding.nodes, snapshot.facts.self);
    });
    return found == problems.end() ? nullptr : &*found;
}

std::string row(const std::string& label, const Lines& lines) {
    constexpr std::size_t kValueColumn = 18;  // as in the blocks above it
    std::string text;
    for (const std::string& line : lines) {
        std::string start = text.empty() ? label + ": " : "";
        start.resize(std::max(start.size(), kValueColumn), ' ');
        text += start + line + '\n';
    }
    return text;
}

std::string indented(const Lines& lines) {
    std::string text;
    for (const std::string& line : lines) {
        text += "  " + line + '\n';
    }
    return text;
}

// Scripts take each address in the status for a member's, so it never names qnetd's host.
Lines advice_without_qnetd(const Sentences& say, Finding finding) {
    const auto names_qnetd = [](const ::health::Step& step) {
        return !step.host.empty() || step.command.starts_with("pvecm qdevice setup ");
    };
    bool shortened = false;
    for (std::vector<::health::Step>* choice : {&finding.remedy, &finding.otherwise}) {
        if (std::ranges::any_of(*choice, names_qnetd)) {
            choice->clear();
            shortened = true;
        }
    }
    Lines lines = say.what_to_do(finding);
    if (shortened) {
        lines.push_back('\'' + say.tool() + " explain' has the commands that concern qnetd.");
    }
    return lines;
}

std::string list_block(const Sentences& say, const std::string& title,
                       const std::vector<const Finding*>& findings) {
    std::string text = findings.empty() ? "" : heading(title);
    for (const Finding* finding : findings) {
        text += say.problem(*finding) + '\n';
        if (!finding->past) {
            text +=
                indented(say.readings(*finding)) + indented(advice_without_qnetd(say, *finding));
        }
    }
    return text;
}

std::string read_only_block(const Snapshot& snapshot) {
    const FilesStatus& files = snapshot.files;
    std::string text =
        heading(snapshot.mount + (is_answer(files) ? " is read-only" : " is not available"));
    text += row("Reason", {files.reason_text});
    for (const auto& side : files.sides) {
        text += row("Side", {names_of(files, side)});
    }
    if (files.sides.empty() && !files.waiting_for.empty()) {
        text += row("Waiting for", {names_of(files, files.waiting_for)});
    }
    if (!files.disk.empty()) {
        text += row("Disk", {files.disk});
    }
    if (const Finding* own = own_files_problem(snapshot)) {
        text +=
            own->cause == Cause::kFilesDown ? row("Error", Sentences(snapshot).readings(*own)) : "";
        return text + row("What to do", Sentences(snapshot).what_to_do(*own));
    }
    const bool follows = snapshot.health.blocker() != nullptr;
    return text + row("What to do", {follows ? "See the problems above." : files_advice(snapshot)});
}

std::string saved_block(const Snapshot& snapshot, const Finding& finding) {
    std::string text =
        heading("Changes were saved aside") +
        row("Reason", {"made apart from the cluster, so " + snapshot.mount + " lacks them"});
    for (const auto& set : snapshot.files.saved) {
        text += set.files == 0 || set.outdated
                    ? ""
                    : row("Set " + set.id, {saved_set_text(snapshot.files, set)});
    }
    return text + row("What to do", Sentences(snapshot).what_to_do(finding));
}

std::string sleep_block(const Snapshot& snapshot) {
    const Sentences say(snapshot);
    Lines sleepers;
    Lines keepers;
    for (const ::health::NodeFacts& node : snapshot.facts.nodes) {
        if (node.asleep) {
            sleepers.push_back(say.name(node.id) + (node.member ? " (still running)" : ""));
        }
        if (node.keeper) {
            keepers.push_back(say.name(node.id) + ", with " + votes_text(node.votes));
        }
    }
    const std::string rows = row("Asleep", sleepers) + row("Keeper", keepers);
    return rows.empty() ? "" : heading("Sleeping nodes") + rows;
}

std::string witness_block(const Snapshot& snapshot) {
    Lines names;
    for (const totem::NodeId node : snapshot.facts.witnesses()) {
        names.push_back(Sentences(snapshot).name(node));
    }
    return names.empty() ? "" : heading("Members without Proxmox VE") + row("Witness", names);
}

::health::DeviceFacts repairable_device(const Snapshot& snapshot) {
    ::health::DeviceFacts device = snapshot.facts.device;
    device.follows_rule = can_repair_device(snapshot.facts);
    return device;
}

// Without qnetd's host, for the same reason.
std::string paused_device_block(const Snapshot& snapshot) {
    const std::string note = paused_device_note(repairable_device(snapshot), "");
    return note.empty() ? "" : heading("Paused quorum device") + note + '\n';
}

}  // namespace

std::string paused_device_note(const ::health::DeviceFacts& device, const std::string& host) {
    if (!device.paused) {
        return {};
    }
    const std::string start =
        "The quorum device" + (host.empty() ? "" : " at " + printable_path(host)) + " is paused, ";
    if (device.ffsplit && !device.should_vote) {
        return start + "because the cluster has an odd number of nodes.";
    }
    if (device.follows_rule && device.qnetd_node != totem::kNoNode) {
        return start + "because qnetd's host is a node of the cluster.";
    }
    return start + (device.follows_rule ? "although it should vote with this number of nodes. "
                                          "'pvecm qdevice repair' resumes it. If qnetd is gone for "
                                          "good, run 'pvecm qdevice remove'."
                                        : "because its section in corosync.conf has no model.");
}

std::string paused_device_note(const Snapshot& snapshot) {
    return paused_device_note(repairable_device(snapshot), snapshot.facts.votes.device_host);
}

std::string heading(const std::string& title) {
    return '\n' + title + '\n' + std::string(title.size(), '-') + '\n';
}

std::string one_line(const Lines& lines) {
    std::string text;
    for (const std::string& line : lines) {
        text += text.empty() ? "" : text.ends_with('.') ? " " : ". ";
        text += line;
    }
    return text;
}

std::string files_advice(const Snapshot& snapshot) {
    if (!is_unwritable(snapshot.files)) {
        return {};
    }
    const Finding* cause = own_files_problem(snapshot);
    cause = cause != nullptr ? cause : snapshot.health.blocker();
    return cause == nullptr ? "Wait a moment." : one_line(Sentences(snapshot).what_to_do(*cause));
}

std::string status_blocks(const Snapshot& snapshot) {
    const Sentences say(snapshot);
    const Finding* own = own_files_problem(snapshot);
    std::vector<const Finding*> problems;
    std::vector<const Finding*> unused_config;
    std::string saved;
    for (const Finding& finding : snapshot.health.problems) {
        if (finding.cause == Cause::kSavedChanges) {
            saved = saved_block(snapshot, finding);
        } else if (finding.cause == Cause::kConfigUnused) {
            unused_config.push_back(&finding);
        } else if (&finding != own || finding.nodes.size() > 1) {
            problems.push_back(&finding);
        }
    }
    std::vector<const Finding*> warnings;
    warnings.reserve(snapshot.health.warnings.size());
    for (const Finding& finding : snapshot.health.warnings) {
        warnings.push_back(&finding);
    }
    return witness_block(snapshot) + sleep_block(snapshot) + paused_device_block(snapshot) +
           list_block(say, "Problems", problems) + list_block(say, "Warnings", warnings) +
           list_block(say, "Configuration is not in use", unused_config) +
           (is_unwritable(snapshot.files) ? read_only_block(snapshot) : "") + saved;
}

}  // namespace totemctl::health
