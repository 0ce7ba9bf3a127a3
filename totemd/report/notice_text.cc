#include "totemd/report/notice_text.h"

#include <array>

#include "totem/core/codec.h"
#include "totem/core/text.h"
#include "totemd/report/path_text.h"

namespace totem::daemon {

namespace {

using group::Notice;

std::string counted(std::string_view what, const std::vector<NodeId>& nodes) {
    return totem::text("{}[{}]: {}", what, nodes.size(), to_string(nodes));
}

std::string membership(const Notice& notice) {
    std::string text =
        totem::text("A new membership ({}) was formed. Members", to_string(notice.ring));
    if (!notice.nodes.empty()) {
        text += " joined: " + to_string(notice.nodes);
    }
    if (!notice.others.empty()) {
        text += " left: " + to_string(notice.others);
    }
    return text;
}

std::vector<LogLine> sync_started(const Notice& notice) {
    std::vector<LogLine> lines{
        {Severity::kNotice, "QUORUM", counted("Sync members", notice.nodes)}};
    if (!notice.others.empty()) {
        lines.push_back({Severity::kNotice, "QUORUM", counted("Sync joined", notice.others)});
    }
    if (!notice.more.empty()) {
        lines.push_back({Severity::kNotice, "QUORUM", counted("Sync left", notice.more)});
    }
    return lines;
}

LogLine sync_waiting(const Notice& notice) {
    return {Severity::kWarning, "SYNC",
            totem::text("Service synchronization of ring {} waits for nodes {} after {} ms{}",
                        to_string(notice.ring), to_string(notice.nodes), notice.a,
                        notice.b != 0 ? ": forming a new ring" : "")};
}

std::string_view state_name(std::uint64_t state) {
    switch (static_cast<State>(state)) {
        case State::kOperational:
            return "operational";
        case State::kGather:
            return "gather";
        case State::kCommit:
            return "commit";
        case State::kRecovery:
            return "recovery";
    }
    return "?";
}

LogLine state_line(const Trace& trace, const RingConfig& config) {
    const auto to = static_cast<State>(trace.b);
    const auto reason = static_cast<GatherReason>(trace.c);
    if (to == State::kGather && reason == GatherReason::kTokenLostOperational) {
        return {
            Severity::kNotice, "TOTEM",
            totem::text("A processor failed, forming new configuration: token timed out ({}ms), "
                        "waiting {}ms for consensus.",
                        config.token.count(), config.consensus.count())};
    }
    return {Severity::kDebug, "TOTEM",
            to == State::kGather
                ? totem::text("entering GATHER state from {} ({}).", trace.c, state_name(trace.a))
                : totem::text("entering {} state.", state_name(trace.b))};
}

// It has the token, which is small, but not what the others send.
LogLine cannot_receive(const Trace& trace, const RingConfig& config) {
    constexpr std::string_view kWhy =
        "frames sent to it are lost, perhaps those longer than the network's MTU (netmtu)";
    return trace.peer == config.self
               ? LogLine{Severity::kError, "TOTEM", totem::text("FAILED TO RECEIVE: {}", kWhy)}
               : LogLine{Severity::kWarning, "TOTEM",
                         totem::text("Going on without node {}, which does not receive: {}",
                                     raw(trace.peer), kWhy)};
}

LogLine failed_line(const Trace& trace, const RingConfig& config) {
    if (static_cast<FailCause>(trace.a) == FailCause::kCannotReceive) {
        return cannot_receive(trace, config);
    }
    if (static_cast<FailCause>(trace.a) == FailCause::kSilent) {
        return {Severity::kNotice, "TOTEM",
                totem::text("A processor failed, forming new configuration: no member has contact "
                            "with node {}. See 'totemctl explain'",
                            raw(trace.peer))};
    }
    if (static_cast<FailCause>(trace.a) != FailCause::kNoConsensus) {
        return {Severity::kDebug, "TOTEM",
                totem::text("node {} is excluded (cause {})", raw(trace.peer), trace.a)};
    }
    return {Severity::kNotice, "TOTEM",
            totem::text("Going on without node {}: for {}ms it has not agreed on a membership. It "
                        "is down, or does not receive from all other nodes",
                        raw(trace.peer), config.consensus.count())};
}

// "" for a reason that a correct member can give.
std::string_view refusal(const Trace& trace) {
    if (trace.b < kFirstFrameRefusal) {
        return to_string(static_cast<DecodeError>(trace.b));
    }
    switch (static_cast<FrameRefusal>(trace.b)) {
        case FrameRefusal::kImpersonates:
            return "names another node as its sender";
        case FrameRefusal::kNotAMember:
            return "the sender is not a member of this ring";
        case FrameRefusal::kBeyondWindow:
            return "sequence number beyond the receive window";
        case FrameRefusal::kImplausible:
            // Of any other frame it is the ring number, which has a line of its own.
            return trace.a == static_cast<std::uint64_t>(FrameType::kOrfToken)
                       ? "token fields are inconsistent with the ring"
                       : "";
        case FrameRefusal::kLate:
            return "";
    }
    return "";
}

LogLine rejected_line(const Trace& trace) {
    constexpr std::array<std::string_view, 6> kTypes{"token", "message",      "merge detect",
                                                     "join",  "commit token", "hold cancel"};
    const std::string_view type = trace.a < kTypes.size() ? kTypes.at(trace.a) : "unknown type";
    return {Severity::kWarning, "TOTEM",
            totem::text(
                "Malformed frame of {} dropped ({}): {}",
                trace.peer == kNoNode ? "an unknown node" : totem::text("node {}", raw(trace.peer)),
                type, refusal(trace))};
}

// Of all traces but rejected frames; empty text: not worth a line.
LogLine to_line(const Trace& trace, const RingConfig& config) {
    switch (trace.kind) {
        case TraceKind::kState:
            return state_line(trace, config);
        case TraceKind::kFailed:
            return failed_line(trace, config);
        case TraceKind::kLeft:
            return {Severity::kDebug, "TOTEM", totem::text("node {} leaves", raw(trace.peer))};
        case TraceKind::kPersistWaited:
            return {Severity::kDebug, "TOTEM",
                    totem::text("waiting for stable storage before ring {:x} can form", trace.a)};
        case TraceKind::kNumberRefused:
            return {Severity::kWarning, "TOTEM",
                    totem::text("Frames of node {} name ring number {:x}, which is above the "
                                "limit: dropped. Is its ring id file damaged?",
                                raw(trace.peer), trace.a)};
        default:
            return contact_line(trace);
    }
}

LogLine quorum_line(const Notice& notice) {
    return {Severity::kNotice, "QUORUM",
            notice.kind == Notice::Kind::kQuorumGained
                ? "This node is within the primary component and will provide service."
                : "This node is within the non-primary component and will NOT provide any "
                  "services."};
}

LogLine expected_line(const Notice& notice) {
    if (notice.kind == Notice::Kind::kExpectedFollowed) {
        return {Severity::kNotice, "VOTEQ",
                totem::text("{}: {} votes are expected from now on, not {}", notice.text, notice.a,
                            notice.b)};
    }
    const std::string who =
        notice.nodes.empty() ? "" : totem::text(" (reported by nodes {})", to_string(notice.nodes));
    return {Severity::kWarning, "VOTEQ",
            totem::text("{} votes are expected, not {} as in corosync.conf{}. To return to the "
                        "configured votes: corosync-cfgtool -R",
                        notice.a, notice.b, who)};
}

LogLine wait_for_all_line(const Notice& notice) {
    if (notice.kind == Notice::Kind::kVotesBound) {
        return {Severity::kNotice, "VOTEQ",
                "Quorum follows within 1.1 detection times. Until then, an absent node may still "
                "count the votes of the nodes that have just started: " +
                    to_string(notice.nodes)};
    }
    if (notice.kind == Notice::Kind::kWaitingForAll) {
        return {Severity::kNotice, "VOTEQ",
                totem::text("Waiting for all cluster members. Current votes: {} expected_votes: {}",
                            notice.a, notice.b)};
    }
    if (notice.kind == Notice::Kind::kWaitForAllCancelled) {
        return {Severity::kInfo, "VOTEQ",
                totem::text("wait_for_all_status reset by user on node {}.", raw(notice.node))};
    }
    return {Severity::kNotice, "VOTEQ", "All cluster members have been seen"};
}

LogLine dropped_command_line() {
    return {Severity::kWarning, "VOTEQ",
            "A command to change votes or to stop waiting had no effect, because the membership "
            "changed first. Check the members and repeat it if needed."};
}

LogLine kill_line(const Notice& notice) {
    return {Severity::kNotice, "CFG",
            notice.others.empty()
                ? totem::text("Killed by node {} : {}", raw(notice.node), notice.text)
                : totem::text("Node {} tells node {} to stop: {}", raw(notice.node),
                              raw(notice.others.front()), notice.text)};
}

LogLine device_line(const Notice& notice) {
    return {Severity::kInfo, "VOTEQ",
            notice.kind == Notice::Kind::kDeviceLost
                ? totem::text("lost contact with quorum device {}", notice.text)
                : totem::text("waiting for quorum device {} poll (but maximum for {} ms)",
                              notice.text, notice.a)};
}

LogLine version_too_old(const Notice& notice) {
    return {Severity::kError, "CMAP",
            totem::text(
                "Received config version ({}) is different than my config version ({})! Exiting",
                notice.a, notice.b)};
}

LogLine malformed_message(const Notice& notice) {
    return {Severity::kWarning, "TOTEM",
            totem::text("Malformed message of node {} dropped (service {}, function {}): {}",
                        raw(notice.node), notice.a, notice.b, notice.text)};
}

LogLine key_change_waiting(const Notice& notice) {
    return {Severity::kWarning, "TOTEM",
            totem::text("The change of the key waits for nodes {}, which have not reloaded a "
                        "configuration with the new one",
                        to_string(notice.nodes))};
}

struct Engine {
    group::ServiceId id;
    std::string_view text;
};
// In the order in which they are told of.
constexpr std::array<Engine, 5> kEngines{{
    {group::ServiceId::kCmap, "corosync configuration map access"},
    {group::ServiceId::kCfg, "corosync configuration service"},
    {group::ServiceId::kCpg, "corosync cluster closed process group service v1.01"},
    {group::ServiceId::kVotequorum, "corosync vote quorum service v1.0"},
    {group::ServiceId::kQuorum, "corosync cluster quorum service v0.1"},
}};

}  // namespace

std::string to_string(const RingId& ring) {
    return totem::text("{:x}.{:x}", raw(ring.representative), ring.seq);
}

std::string to_string(const std::vector<NodeId>& nodes) {
    return totem::joined(nodes, " ", [](NodeId node) { return raw(node); });
}

std::vector<LogLine> to_lines(const Notice& notice) {
    switch (notice.kind) {
        case Notice::Kind::kMembershipFormed:
            return {{Severity::kNotice, "TOTEM", membership(notice)}};
        case Notice::Kind::kSyncStarted:
            return sync_started(notice);
        case Notice::Kind::kSyncCompleted:
            return {{Severity::kNotice, "MAIN",
                     "Completed service synchronization, ready to provide service."}};
        case Notice::Kind::kSyncWaiting:
            return {sync_waiting(notice)};
        case Notice::Kind::kQuorumMembers:
            return {{Severity::kNotice, "QUORUM", counted("Members", notice.nodes)}};
        case Notice::Kind::kQuorumGained:
        case Notice::Kind::kQuorumLost:
            return {quorum_line(notice)};
        case Notice::Kind::kAdrift:
            return {{Severity::kWarning, "QUORUM",
                     "This node gives up quorum, since the others may have formed a ring without "
                     "it: it has lost contact with them. See "
                     "'totemctl explain'"}};
        case Notice::Kind::kVotesBound:
        case Notice::Kind::kWaitingForAll:
        case Notice::Kind::kWaitForAllCleared:
        case Notice::Kind::kWaitForAllCancelled:
            return {wait_for_all_line(notice)};
        case Notice::Kind::kCommandDropped:
            return {dropped_command_line()};
        case Notice::Kind::kMoreExpected:
        case Notice::Kind::kExpectedFollowed:
            return {expected_line(notice)};
        case Notice::Kind::kDeviceAwaited:
        case Notice::Kind::kDeviceLost:
            return {device_line(notice)};
        case Notice::Kind::kKilledByNode:
            return {kill_line(notice)};
        case Notice::Kind::kNodeShutDown:
            return {{Severity::kNotice, "CFG",
                     totem::text("Node {} was shut down by sysadmin", raw(notice.node))}};
        case Notice::Kind::kReloadRequested:
            return {{Severity::kNotice, "CFG",
                     totem::text("Config reload requested by node {}", raw(notice.node))}};
        case Notice::Kind::kKeyChangeWaiting:
            return {key_change_waiting(notice)};
        case Notice::Kind::kConfigVersionTooOld:
            return {version_too_old(notice)};
        case Notice::Kind::kMalformedMessage:
            return {malformed_message(notice)};
        case Notice::Kind::kMalformedRequest:
            return {{Severity::kWarning, "MAIN",
                     totem::text("Malformed request {} on connection {}: {}", notice.b, notice.a,
                                 notice.text)}};
        case Notice::Kind::kConfigurationError:
            return {{Severity::kCrit, "VOTEQ", notice.text}};
    }
    return {};
}

std::optional<LogLine> NoticeLimit::line(ipc::LineLimit::Time now, const Trace& trace,
                                         const RingConfig& config) {
    if (trace.kind == TraceKind::kFrameRejected) {
        return rejected(now, trace);
    }
    LogLine line = to_line(trace, config);
    if (trace.kind == TraceKind::kNumberRefused) {
        line.text = numbers_.line(now, raw(trace.peer), line.text);
    } else if (trace.kind == TraceKind::kFailed && line.severity != Severity::kDebug &&
               static_cast<FailCause>(trace.a) != FailCause::kSilent) {
        line.text = excluded_.line(now, raw(trace.peer), line.text);
    } else if (trace.kind == TraceKind::kRelayed) {
        line.text = relays_.line(now, 2 * std::uint64_t{raw(trace.peer)} + (trace.a == 0 ? 0 : 1),
                                 line.text);
    }
    return line.text.empty() ? std::nullopt : std::optional(std::move(line));
}

// There may be thousands in a second: no text is made for those that are not told of.
std::optional<LogLine> NoticeLimit::rejected(ipc::LineLimit::Time now, const Trace& trace) {
    if (refusal(trace).empty() || !frames_.admits(now, raw(trace.peer))) {
        return std::nullopt;
    }
    LogLine line = rejected_line(trace);
    line.text = frames_.line(line.text);
    return line;
}

std::vector<LogLine> NoticeLimit::lines(ipc::LineLimit::Time now, const Notice& notice) {
    std::vector<LogLine> lines = to_lines(notice);
    ipc::LineLimit* limit = notice.kind == Notice::Kind::kMalformedMessage   ? &messages_
                            : notice.kind == Notice::Kind::kMalformedRequest ? &requests_
                                                                             : nullptr;
    if (limit != nullptr) {
        const std::uint64_t who =
            notice.kind == Notice::Kind::kMalformedMessage ? raw(notice.node) : notice.a;
        for (LogLine& line : lines) {
            line.text = limit->line(now, who, line.text);
        }
        std::erase_if(lines, [](const LogLine& line) { return line.text.empty(); });
    }
    return lines;
}

LogLine to_line(const net::SealEvent& event) {
    const unsigned node = raw(event.node);
    switch (event.kind) {
        case net::SealEvent::Kind::kSessionStarted:
            return {Severity::kDebug, "TOTEM",
                    totem::text("sealed session with node {} begins", node)};
        case net::SealEvent::Kind::kDuplicateId:
            return {
                Severity::kError, "TOTEM",
                totem::text("Two live nodes use node id {}: frames of the earlier one are refused",
                            node)};
        case net::SealEvent::Kind::kOtherKey:
            return {
                Severity::kWarning, "TOTEM",
                totem::text(
                    "Frames from the address of node {} are sealed with a key that this "
                    "node does not have: dropped. That node has another key file or "
                    "another cluster_name, secauth is off here, or a key change is not finished",
                    node)};
        case net::SealEvent::Kind::kNotSealed:
            return {
                Severity::kWarning, "TOTEM",
                totem::text("Frames from the address of node {} are not sealed: dropped. secauth "
                            "is on here and must be on there, too",
                            node)};
    }
    return {};
}

std::vector<LogLine> service_lines(std::string_view what, bool votequorum, bool numbers) {
    std::vector<LogLine> lines;
    for (const Engine& engine : kEngines) {
        if (engine.id != group::ServiceId::kVotequorum || votequorum) {
            const std::string number =
                numbers ? totem::text(" [{}]", static_cast<unsigned>(engine.id)) : std::string();
            lines.push_back({Severity::kNotice, "SERV",
                             totem::text("Service engine {}: {}{}", what, engine.text, number)});
        }
    }
    return lines;
}

TraceMask traces_for_log() noexcept {
    return trace_bit(TraceKind::kState) | trace_bit(TraceKind::kFailed) |
           trace_bit(TraceKind::kPersistWaited) | trace_bit(TraceKind::kLeft) |
           trace_bit(TraceKind::kRequested) | trace_bit(TraceKind::kPaused) |
           trace_bit(TraceKind::kNumberRefused) | trace_bit(TraceKind::kFrameRejected) |
           trace_bit(TraceKind::kRelayed) | trace_bit(TraceKind::kWithdrawn) |
           trace_bit(TraceKind::kFlapping) | trace_bit(TraceKind::kContactLost);
}

}  // namespace totem::daemon
