#include "cfs/daemon/status_text.h"

#include "totem/core/text.h"

namespace cfs {

namespace {

using totem::process::Severity;
using Kind = Notice::Kind;

std::string with_detail(const std::string& text, const std::string& detail) {
    return detail.empty() ? text : text + ": " + detail;
}

Severity severity_of(Kind kind) {
    switch (kind) {
        case Kind::kConflict:
        case Kind::kStoreFailed:
            return Severity::kCrit;
        case Kind::kForeign:
        case Kind::kNewerFormat:
        case Kind::kOlderRelease:
        case Kind::kDiskFull:
            return Severity::kError;
        case Kind::kMemberSilent:
        case Kind::kTailAside:
        case Kind::kMalformed:
        case Kind::kUncertain:
        case Kind::kOverridden:
            return Severity::kWarning;
        case Kind::kEpochOpened:
        case Kind::kMemberLagging:
        case Kind::kMemberCaughtUp:
            return Severity::kDebug;  // the line of the status says it, with whom
        case Kind::kSynced:
        case Kind::kDiskRoom:
        case Kind::kVerdict:
            break;
    }
    return Severity::kNotice;
}

std::string name_or_a_node(NodeId node, const Words& words) {
    return node == totem::kNoNode ? std::string("a node") : words.name(node);
}

std::string text_of(const Notice& notice, const Words& words) {
    const std::string who = name_or_a_node(notice.node, words);
    switch (notice.kind) {
        case Kind::kEpochOpened:
            return totem::text("epoch {} is open", notice.number);
        case Kind::kSynced:
            return "this node has caught up";
        case Kind::kMemberSilent:
            return "going on without " + who;
        case Kind::kMemberLagging:
            return who + " lags behind, and writes do not wait for it";
        case Kind::kMemberCaughtUp:
            return who + " has caught up";
        case Kind::kTailAside:
            if (notice.number == 0) {
                return "this node was away for longer than the others' history reaches; its "
                       "previous database was backed up";
            }
            return totem::text(
                "{} operations of this node are not part of the cluster's history "
                "and were put aside",
                notice.number);
        case Kind::kConflict:
            return totem::text(
                "the files are read-only: {} and {} both changed them while apart. Compare the "
                "sides with pvecm conflict show",
                who, name_or_a_node(NodeId{static_cast<std::uint32_t>(notice.number)}, words));
        case Kind::kForeign:
            return "another configuration filesystem (pmxcfs) runs on " + who +
                   ": see pvecm explain";
        case Kind::kNewerFormat:
            return who + " uses a newer protocol version: this node is read-only";
        case Kind::kOlderRelease:
            return who +
                   " runs a release older than 0.13.0: this node is read-only. Upgrade that node "
                   "to 0.13.0 first";
        case Kind::kMalformed:
            return totem::text("{} sent {} messages that cannot be read", who, notice.number);
        case Kind::kDiskFull:
            return "the disk is full: this node is read-only until space is freed";
        case Kind::kDiskRoom:
            return "the disk has room again";
        case Kind::kStoreFailed:
            return "the database failed: this node is read-only until cfsd is restarted";
        case Kind::kUncertain:
            return "a change was given up: it timed out, and may or may not take effect";
        case Kind::kOverridden:
            return totem::text(
                "a side that wrote without a majority of cfsd was kept. Its files, fetched from "
                "{}, "
                "changed {} files on this node",
                who, notice.number);
        case Kind::kVerdict:
            return notice.node == totem::kNoNode ? "no side is kept yet"
                                                 : "the files of " + who + " are kept";
    }
    return "unknown notice";
}

std::string writable(const Status& status, const Words& words) {
    if (status.local) {
        return "writable, alone (local mode)";
    }
    std::string text = totem::text("writable, epoch {}", status.epoch);
    if (status.automatic_override) {
        text += " (without a majority of the replicas, by files_follow_quorum)";
    } else if (status.override_epoch) {
        text += " (votes in force were lowered)";
    }
    text += ", with " + names(status.synced, words);
    if (!status.absent.empty()) {
        text += "; without " + names(status.absent, words);
    }
    if (!status.lagging.empty()) {
        text += "; not waited for: " + names(status.lagging, words) +
                " (slowed by disk, load or network)";
    }
    return text;
}

}  // namespace

std::string names(const std::vector<NodeId>& nodes, const Words& words) {
    const std::string text =
        totem::joined(nodes, ", ", [&](NodeId node) { return words.name(node); });
    return text.empty() ? "nobody" : text;
}

std::string reason_text(const Status& status) {
    const auto kib = [](std::uint64_t bytes) { return (bytes + 1023) / 1024; };
    const Fetched& fetched = status.fetched;
    return fetched.total == 0
               ? to_string(status.obstacle)
               : totem::text("{}, {} of about {} KiB fetched", to_string(status.obstacle),
                             kib(fetched.bytes), kib(fetched.total));
}

Line to_line(const Notice& notice, const Words& words) {
    return {severity_of(notice.kind), with_detail(text_of(notice, words), notice.detail)};
}

Line to_line(const Status& status, const Words& words) {
    if (status.obstacle == Obstacle::kNone) {
        return {Severity::kNotice, writable(status, words)};
    }
    std::string text = "read-only";
    text += status.since ? " since " + words.time(*status.since) : "";
    text += std::string(": ") + to_string(status.obstacle);
    if (!status.waiting_for.empty()) {
        // Of conflicting histories nobody is waited for: somebody has to choose.
        text += status.obstacle == Obstacle::kConflict ? ": " : "; waiting for ";
        text += names(status.waiting_for, words);
        text += status.until ? " until " + words.time(*status.until) : "";
    }
    return {Severity::kNotice, text};
}

bool worth_a_line(const Status& before, const Status& now) {
    const auto told = [](const Status& status) {
        return std::tie(status.obstacle, status.waiting_for, status.epoch, status.override_epoch,
                        status.synced, status.lagging);
    };
    const bool both_wait = before.obstacle != Obstacle::kNone && now.obstacle == before.obstacle;
    return both_wait ? before.waiting_for != now.waiting_for : told(before) != told(now);
}

}  // namespace cfs
