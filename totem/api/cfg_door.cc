#include "totem/api/cfg_door.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <utility>

#include "totem/core/text.h"

namespace totem::ipc {

namespace {

// Requests (ipc.md 8) and the size of the fixed part of each.
enum Request : std::uint32_t {
    kRingStatusGet = 0,
    kRingReenable = 1,
    kKillNode = 2,
    kTryShutdown = 3,
    kReplyToShutdown = 4,
    kGetNodeAddrs = 5,
    kLocalGet = 6,
    kReload = 7,
    kReopenLogs = 8,
    kNodeStatusGet = 9,
    kTrackStart = 10,
    kTrackStop = 11,
};
constexpr std::array<std::size_t, 12> kRequestBytes{16, 16, 288, 24, 24, 24,
                                                    16, 16, 16,  32, 24, 16};

enum Reply : std::uint32_t {
    kRingStatusReply = 0,
    kRingReenableReply = 1,
    kTrackStartReply = 2,
    kTrackStopReply = 3,
    kKillNodeReply = 8,
    kTryShutdownReply = 9,
    kTestShutdownEvent = 10,
    kGetNodeAddrsReply = 11,
    kLocalGetReply = 12,
    kReplyToShutdownReply = 13,
    kReloadReply = 14,
    kReopenLogsReply = 15,
    kNodeStatusReply = 16,
};

// How our own programs mark a reload, in the padding of the request's header.
constexpr std::size_t kWrittenInOffset = 4;
constexpr std::size_t kMarkOffset = 12;
constexpr std::uint32_t kMarkOfCfsd = 0x6F747561;
constexpr std::uint32_t kMarkOfTool = 0x6C6F6F74;

constexpr std::uint32_t kRegardless = 1;
constexpr std::uint32_t kImmediate = 2;

constexpr std::size_t kRingStatusBytes = 10272;
constexpr std::size_t kInterfacesMax = 16;
constexpr std::size_t kInterfaceNameBytes = 128;
constexpr std::size_t kInterfaceStatusBytes = 512;
constexpr std::size_t kInterfaceStatusOffset = 2080;

constexpr std::size_t kNodeStatusBytes = 4200;
constexpr std::size_t kNodeStatusLinks = 8;
constexpr std::size_t kNodeStatusLinkBytes = 520;
constexpr std::size_t kAddressTextBytes = 256;

constexpr std::size_t kAddressBytes = 16;
constexpr std::uint32_t kFamilyIpv4 = 2;
constexpr std::uint32_t kFamilyIpv6 = 10;

constexpr std::string_view kTimeoutKey = "cfg.shutdown_timeout";
constexpr std::chrono::milliseconds kTimeoutDefault{5000};

// The text with room for its NUL.
std::string_view cut(std::string_view text, std::size_t bytes) { return text.substr(0, bytes - 1); }

// Silence on all networks says nothing about one of them. Either the node is about to leave the
// ring, or it now runs a program that sends no heartbeats; the membership tells which.
bool is_broken(const link::PathStatus& path) {
    return path.state == link::PathState::kDown && path.in.fault != link::Fault::kPeerSilent;
}

// A path that the link layer does not know is in state kUnknown.
link::PathStatus find_path(std::span<const link::PathStatus> paths, NodeId node, LinkId link) {
    const auto found = std::ranges::find_if(paths, [&](const link::PathStatus& path) {
        return path.peer == node && path.link == link;
    });
    return found == paths.end() ? link::PathStatus{} : *found;
}

// As ClusterFacts::mtu, but of a path that may carry only smaller packets.
std::uint32_t payload_mtu(const link::PathStatus& path, std::uint32_t configured) {
    constexpr std::uint32_t kHeaders = 90;
    return path.out.mtu > kHeaders ? std::min(configured, path.out.mtu - kHeaders) : configured;
}

}  // namespace

CfgDoor::CfgDoor(group::CfgService& service, group::CmapStore& store)
    : service_(service), store_(store) {
    service_.observe(*this);
}

void CfgDoor::on_open(ConnectionId connection, std::uint32_t /*pid*/, Outbox& /*out*/) {
    clients_[connection] = {};
}

void CfgDoor::on_close(ConnectionId connection, Outbox& out) {
    if (clients_.erase(connection) == 0) {
        return;
    }
    std::erase_if(pending_, [connection](const auto& entry) {
        return entry.second.connection == connection;
    });
    if (question_ && question_->asker == connection) {
        question_.reset();
        service_.set_deadline(std::nullopt, out);
    }
    forget_tracker(connection, out);
}

bool CfgDoor::on_request(ConnectionId connection, std::span<const std::byte> bytes, Outbox& out) {
    if (!clients_.contains(connection)) {
        return true;  // closed meanwhile
    }
    const std::uint32_t id = whole_request_id(bytes, kRequestBytes);
    if (id == kNoRequest) {
        refuse_malformed(connection, read_request_header(bytes).id, "unknown request or wrong size",
                         out);
    } else {
        answer(connection, id, StructReader(bytes), out);
    }
    return true;
}

void CfgDoor::answer(ConnectionId connection, std::uint32_t id, const StructReader& request,
                     Outbox& out) {
    switch (id) {
        case kRingStatusGet:
            return out.send(ringstatus(connection, out.pool()));
        case kGetNodeAddrs:
            return out.send(get_node_addrs(connection, NodeId{request.u32(16)}, out.pool()));
        case kLocalGet:
            return out.send(local_get(connection, out.pool()));
        case kNodeStatusGet:
            return out.send(node_status(connection, request, out.pool()));
        case kRingReenable:
            return out.send(bare_reply(connection, kRingReenableReply, CsError::kNotSupported));
        case kKillNode:
            return kill_node(connection, request, out);
        case kTryShutdown:
            return try_shutdown(connection, request.u32(16), out);
        case kReplyToShutdown:
            return reply_to_shutdown(connection, request.u32(16), out);
        case kReload:
            return reload(connection, request.u32(kMarkOffset), request.u32(kWrittenInOffset), out);
        case kReopenLogs:
            return reopen_logs(connection, out);
        case kTrackStart:
            return track_start(connection, out);
        default:
            return track_stop(connection, out);
    }
}

// ---- facts
// ------------------------------------------------------------------------------------------

ClientMessage CfgDoor::local_get(ConnectionId connection, FramePool& pool) const {
    MessageBuilder reply(connection, ClientMessage::Kind::kReply, kLocalGetReply, 32, pool);
    return reply.u32(24, raw(service_.facts().self)).take();
}

std::span<const group::NodeAddress> CfgDoor::local_addresses() const {
    const group::NodeFacts* self = service_.facts().find(service_.facts().self);
    return self == nullptr ? std::span<const group::NodeAddress>() : self->addresses;
}

std::vector<group::NodeAddress> CfgDoor::addresses_of(NodeId node) const {
    const group::NodeFacts* listed = service_.facts().find(node);
    std::vector<group::NodeAddress> addresses;
    if (listed != nullptr) {
        addresses = listed->addresses;
    }
    for (const group::NodeAddress& local : local_addresses()) {
        const auto at =
            std::ranges::lower_bound(addresses, local.link, {}, &group::NodeAddress::link);
        if (networks_ == nullptr || (at != addresses.end() && at->link == local.link)) {
            continue;
        }
        if (auto learnt = networks_->learnt_address(node, local.link)) {
            addresses.insert(at, std::move(*learnt));
        }
    }
    return addresses;
}

std::vector<link::PathStatus> CfgDoor::paths() const {
    return networks_ == nullptr ? std::vector<link::PathStatus>() : networks_->paths();
}

// The reply has one address family, that of the first network. Clients would misread an address of
// the other family, so it is left out.
ClientMessage CfgDoor::get_node_addrs(ConnectionId connection, NodeId node, FramePool& pool) const {
    const NodeId wanted = node == kNoNode ? service_.facts().self : node;
    std::vector<group::NodeAddress> addresses = addresses_of(wanted);
    const bool known = !addresses.empty() || service_.facts().find(wanted) != nullptr;
    const bool ipv6 = !addresses.empty() && addresses.front().ipv6;
    std::erase_if(addresses, [ipv6](const auto& address) { return address.ipv6 != ipv6; });
    MessageBuilder reply(connection, ClientMessage::Kind::kReply, kGetNodeAddrsReply,
                         32 + addresses.size() * kAddressBytes, pool);
    reply.error(known ? CsError::kOk : CsError::kNotExist);
    if (!addresses.empty()) {
        reply.u32(24, ipv6 ? kFamilyIpv6 : kFamilyIpv4);
        reply.u32(28, static_cast<std::uint32_t>(addresses.size()));
    }
    for (std::size_t i = 0; i < addresses.size(); ++i) {
        reply.bytes(32 + i * kAddressBytes, addresses[i].bytes);
    }
    return reply.take();
}

// Tools written for corosync 2 look for the word FAULTY.
ClientMessage CfgDoor::ringstatus(ConnectionId connection, FramePool& pool) const {
    const auto local = local_addresses();
    const std::vector<link::PathStatus> all = paths();
    MessageBuilder reply(connection, ClientMessage::Kind::kReply, kRingStatusReply,
                         kRingStatusBytes, pool);
    const std::size_t count = std::min(local.size(), kInterfacesMax);
    reply.u32(24, static_cast<std::uint32_t>(count));
    for (std::size_t i = 0; i < count; ++i) {
        const std::string name =
            totem::text("{} {}", static_cast<unsigned>(local[i].link), local[i].text);
        std::vector<std::string> broken;
        for (const link::PathStatus& path : all) {
            if (path.link == local[i].link && is_broken(path) && service_.is_member(path.peer)) {
                broken.emplace_back(std::to_string(raw(path.peer)));
            }
        }
        std::string status =
            broken.empty() ? "OK" : "FAULTY: no path to node " + totem::joined(broken);
        if (uses_knet()) {
            status = knet_link_text(local[i].link);
        }
        reply.text(32 + i * kInterfaceNameBytes, cut(name, kInterfaceNameBytes));
        reply.text(kInterfaceStatusOffset + i * kInterfaceStatusBytes,
                   cut(status, kInterfaceStatusBytes));
    }
    return reply.take();
}

// A character per node: n for this one, else 1 if the link is enabled, plus 2 if it is connected.
std::string CfgDoor::knet_link_text(LinkId link) const {
    std::string text;
    for (const group::NodeFacts& node : service_.facts().nodes) {
        const auto links = networks_->knet_status(node.id).value_or(KnetNodeStatus{}).links;
        const auto found = std::ranges::find(links, link, &KnetNodeStatus::Link::link);
        if (node.id == service_.facts().self) {
            text += 'n';
        } else if (found == links.end()) {
            text += 'd';
        } else {
            text += std::to_string((found->enabled ? 1 : 0) + (found->connected ? 2 : 0));
        }
    }
    return text;
}

ClientMessage CfgDoor::knet_node_status(ConnectionId connection, NodeId node,
                                        FramePool& pool) const {
    const auto status = networks_->knet_status(node);
    MessageBuilder reply(connection, ClientMessage::Kind::kReply, kNodeStatusReply,
                         status ? kNodeStatusBytes : 32, pool);
    if (!status) {
        reply.error(CsError::kFailedOperation);
        return reply.take();
    }
    reply.u32(24, 1).u32(28, raw(node)).u8(32, status->reachable ? 1 : 0);
    for (const KnetNodeStatus::Link& link : status->links) {
        // The loopback is link 0 even where the file has none.
        if (!std::ranges::contains(local_addresses(), link.link, &group::NodeAddress::link)) {
            continue;
        }
        const std::size_t at = 40 + static_cast<std::size_t>(link.link) * kNodeStatusLinkBytes;
        reply.u8(at, link.enabled ? 1 : 0).u8(at + 1, link.connected ? 1 : 0).u32(at + 4, link.mtu);
        reply.text(at + 8, cut(link.source, kAddressTextBytes));
        reply.text(at + 8 + kAddressTextBytes, cut(link.destination, kAddressTextBytes));
    }
    return reply.take();
}

// A link is connected when its node is a member and the path is not broken. As in corosync with udp
// and udpu, the first address is that of the node asked about, and the second is empty.
ClientMessage CfgDoor::node_status(ConnectionId connection, const StructReader& request,
                                   FramePool& pool) const {
    const NodeId node{request.u32(16)};
    if (request.u32(24) != 1) {
        MessageBuilder refusal(connection, ClientMessage::Kind::kReply, kNodeStatusReply, 32, pool);
        refusal.error(CsError::kNotSupported);
        return refusal.take();
    }
    if (uses_knet()) {
        return knet_node_status(connection, node, pool);
    }
    const bool member = service_.is_member(node);
    MessageBuilder reply(connection, ClientMessage::Kind::kReply, kNodeStatusReply,
                         kNodeStatusBytes, pool);
    reply.u32(24, 1).u32(28, raw(node)).u8(32, member ? 1 : 0);
    const std::vector<group::NodeAddress> addresses = addresses_of(node);
    if (addresses.empty()) {
        return reply.take();
    }
    const std::vector<link::PathStatus> all = paths();
    for (const group::NodeAddress& local : local_addresses()) {
        const auto number = static_cast<std::size_t>(local.link);
        if (number >= kNodeStatusLinks) {
            continue;
        }
        const link::PathStatus path = find_path(all, node, local.link);
        const std::size_t at = 40 + number * kNodeStatusLinkBytes;
        reply.u8(at, 1).u8(at + 1, member && !is_broken(path) ? 1 : 0);
        reply.u32(at + 4, payload_mtu(path, service_.facts().mtu));
        const auto address = std::ranges::find(addresses, local.link, &group::NodeAddress::link);
        if (address != addresses.end()) {
            reply.text(at + 8, cut(address->text, kAddressTextBytes));
        }
    }
    return reply.take();
}

// ---- other nodes
// ------------------------------------------------------------------------------------

void CfgDoor::kill_node(ConnectionId connection, const StructReader& request, Outbox& out) {
    const NodeId victim{request.u32(16)};
    const std::size_t length = std::min<std::size_t>(request.u16(24), kNameTextMax);
    CsError error = CsError::kNotExist;
    if (service_.is_member(victim)) {
        const auto reason = group::as_text(request.bytes(26, length));
        error = service_.send_kill(victim, reason, out) ? CsError::kOk : CsError::kTryAgain;
    }
    out.send(bare_reply(connection, kKillNodeReply, error));
}

void CfgDoor::reload(ConnectionId connection, std::uint32_t mark, std::uint32_t written_in,
                     Outbox& out) {
    using group::ReloadCause;
    ReloadCause cause = mark == kMarkOfTool ? ReloadCause::kCommand : ReloadCause::kByHand;
    if (mark == kMarkOfCfsd) {
        cause = written_in != 0 ? ReloadCause::kWritten : ReloadCause::kAutomatic;
    }
    if (!service_.send_reload(static_cast<std::uint32_t>(connection), out, cause, written_in)) {
        out.send(bare_reply(connection, kReloadReply, CsError::kTryAgain));
    }
}

void CfgDoor::on_own_reload(std::uint64_t asker, std::uint32_t token) {
    const ConnectionId connection{static_cast<std::uint32_t>(asker)};
    if (clients_.contains(connection)) {
        pending_[token] = {connection, kReloadReply};
    }
}

void CfgDoor::reopen_logs(ConnectionId connection, Outbox& out) {
    pending_[service_.reopen_logs(out)] = {connection, kReopenLogsReply};
}

void CfgDoor::on_host_reply(std::uint32_t token, std::uint32_t error, Outbox& out) {
    store_.flush(out);
    if (const auto waiting = pending_.extract(token); !waiting.empty()) {
        const Pending& pending = waiting.mapped();
        out.send(bare_reply(pending.connection, pending.reply_id, static_cast<CsError>(error)));
    }
}

// ---- shutdown
// ---------------------------------------------------------------------------------------

void CfgDoor::try_shutdown(ConnectionId connection, std::uint32_t flags, Outbox& out) {
    if (flags == kImmediate) {
        out.send(bare_reply(connection, kTryShutdownReply, CsError::kOk));
        return service_.shut_down(out);
    }
    if (question_) {
        return out.send(bare_reply(connection, kTryShutdownReply, CsError::kExist));
    }
    question_ = Question{connection, flags, {}};
    for (const auto& [tracker, client] : clients_) {
        if (client.tracks_shutdown && tracker != connection) {
            ask(tracker, out);
        }
    }
    const std::chrono::milliseconds timeout{
        store_.find_u32(kTimeoutKey).value_or(static_cast<std::uint32_t>(kTimeoutDefault.count()))};
    service_.set_deadline(out.now() + timeout, out);
    decide(false, out);
}

void CfgDoor::ask(ConnectionId connection, Outbox& out) {
    question_->answers[connection] = Answer::kNone;
    MessageBuilder event(connection, ClientMessage::Kind::kEvent, kTestShutdownEvent, 32,
                         out.pool());
    out.send(event.u32(24, question_->flags).take());
}

void CfgDoor::reply_to_shutdown(ConnectionId connection, std::uint32_t response, Outbox& out) {
    if (!question_) {
        return out.send(bare_reply(connection, kReplyToShutdownReply, CsError::kAccess));
    }
    const auto asked = question_->answers.find(connection);
    if (asked != question_->answers.end()) {
        asked->second = response == 1 ? Answer::kYes : Answer::kNo;
    }
    out.send(bare_reply(connection, kReplyToShutdownReply, CsError::kOk));
    decide(false, out);
}

void CfgDoor::decide(bool late, Outbox& out) {
    const auto gave = [this](Answer answer) {
        return std::ranges::any_of(question_->answers,
                                   [answer](const auto& entry) { return entry.second == answer; });
    };
    if (gave(Answer::kNone) && !late) {
        return;
    }
    const bool refused =
        question_->flags != kRegardless && (gave(Answer::kNo) || gave(Answer::kNone));
    const ConnectionId asker = question_->asker;
    question_.reset();
    service_.set_deadline(std::nullopt, out);
    out.send(bare_reply(asker, kTryShutdownReply, refused ? CsError::kBusy : CsError::kOk));
    if (!refused) {
        service_.shut_down(out);
    }
}

void CfgDoor::on_deadline(Outbox& out) {
    if (question_) {
        decide(true, out);
    }
}

void CfgDoor::track_start(ConnectionId connection, Outbox& out) {
    clients_[connection].tracks_shutdown = true;
    out.send(bare_reply(connection, kTrackStartReply, CsError::kOk));
    if (question_ && question_->asker != connection && !question_->answers.contains(connection)) {
        ask(connection, out);
    }
}

void CfgDoor::track_stop(ConnectionId connection, Outbox& out) {
    clients_[connection].tracks_shutdown = false;
    out.send(bare_reply(connection, kTrackStopReply, CsError::kOk));
    forget_tracker(connection, out);
}

// Who does not listen any more counts as a yes.
void CfgDoor::forget_tracker(ConnectionId connection, Outbox& out) {
    if (question_ && question_->answers.erase(connection) != 0) {
        decide(false, out);
    }
}

}  // namespace totem::ipc
