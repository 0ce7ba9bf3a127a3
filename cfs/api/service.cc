#include "cfs/api/service.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

namespace cfs::api {

namespace {

namespace ipc = totem::ipc;

// libqb's headers: 32-bit fields, each aligned to 8 bytes.
constexpr std::size_t kRequestHeaderBytes = 16;
using ReplyHeader = std::array<std::int32_t, 6>;  // id, size and error
using PartHeader = std::array<std::int32_t, 4>;   // flags and index, which follow that header
constexpr std::int32_t kMoreParts = 2;
constexpr std::int32_t kLastPart = 4;

bool is_root(std::uint32_t uid, std::uint32_t gid) { return uid == 0 && gid == 0; }

ipc::ServerOptions server_options(const ServiceOptions& options) {
    ipc::ServiceEntry entry;
    entry.id = totem::group::ServiceId{1};
    entry.name = "pve2";
    entry.admits = [readers = options.reader_gid](std::uint32_t uid, std::uint32_t gid) {
        return is_root(uid, gid) || gid == readers;
    };
    ipc::ServerOptions made;
    made.services = {entry};
    made.name_suffix = options.name_suffix;
    made.backlogs_bytes_max = 4 * made.local_backlog_bytes_max;
    made.on_thread_start = options.on_thread_start;
    made.log = [log = options.log](ipc::LogLevel level, std::string_view /*subsystem*/,
                                   const std::string& text) { log(level, text); };
    return made;
}

}  // namespace

Service::Service(const ServiceOptions& options, Backend& backend)
    : handler_(backend),
      on_unknown_call_(options.on_unknown_call),
      server_(server_options(options)) {}

totem::Result<void> Service::listen() {
    server_.set_ready(true);
    const auto started = server_.start();
    return started ? totem::Result<void>{} : std::unexpected{started.error()};
}

void Service::serve() {
    for (std::size_t taken = 0; taken < kPendingRequestsMax; ++taken) {
        const auto incoming = server_.next(ipc::Lane::kLocal);
        if (!incoming) {
            break;
        }
        receive(*incoming);
        server_.pop(ipc::Lane::kLocal);
    }
    for (auto& [connection, client] : clients_) {
        if (!client.pending.empty() && !server_.backed_up()) {
            const std::string request = std::move(client.pending.front());
            client.pending.pop_front();
            client.pending_bytes -= request.size();
            answer(connection, client, request);
        }
    }
    server_.flush();
    server_.collect_frames();
}

bool Service::before_sleep() {
    server_.arm();
    const bool pending = std::ranges::any_of(
        clients_, [](const auto& each) { return !each.second.pending.empty(); });
    const bool backed_up = server_.backed_up();
    return !server_.next(ipc::Lane::kLocal) && (backed_up || !pending);
}

void Service::receive(const ipc::Incoming& incoming) {
    if (incoming.kind == ipc::Incoming::Kind::kOpened) {
        const ipc::ClientDetails& details = incoming.client;
        clients_[incoming.connection] = {{incoming.pid, is_root(details.uid, details.gid)},
                                         details.message_bytes_max};
        return;
    }
    const auto found = clients_.find(incoming.connection);
    if (found == clients_.end()) {
        return;  // it is being disconnected
    }
    Client& client = found->second;
    client.pending_bytes += incoming.bytes.size();
    if (incoming.kind == ipc::Incoming::Kind::kClosed) {
        parts_.discard(incoming.connection);
        clients_.erase(found);
    } else if (client.pending.size() == kPendingRequestsMax ||
               client.pending_bytes > kPendingBytesMax) {
        server_.disconnect(incoming.connection);
        parts_.discard(incoming.connection);
        clients_.erase(found);
    } else {
        std::string& request = client.pending.emplace_back(incoming.bytes.size(), '\0');
        std::memcpy(request.data(), incoming.bytes.data(), request.size());
    }
}

// The server has checked that the request has a header.
void Service::answer(totem::group::ConnectionId connection, const Client& client,
                     std::string_view request) {
    std::int32_t id = 0;
    std::memcpy(&id, request.data(), sizeof id);
    const std::string_view payload = request.substr(kRequestHeaderBytes);
    const bool continues = id == (kNextPart | kAcceptsParts);
    if (!continues) {
        parts_.discard(connection);
    }
    const std::size_t room = client.reply_bytes_max - sizeof(ReplyHeader);
    if ((id & kAcceptsParts) == 0) {
        const Reply reply = handle(client, id, payload);
        const Reply too_large{EMSGSIZE};
        send(connection, id, reply.data.size() > room ? too_large : reply);
        return;
    }
    id &= ~kAcceptsParts;
    const ReplyPart part = continues ? parts_.next(connection, payload)
                                     : parts_.first(connection, handle(client, id, payload),
                                                    room - sizeof(PartHeader));
    const PartHeader header{part.last ? kLastPart : kMoreParts, 0,
                            static_cast<std::int32_t>(part.index), 0};
    send(connection, id, part.reply, header);
}

Reply Service::handle(const Client& client, std::int32_t id, std::string_view payload) {
    Reply reply = handler_.answer(client.caller, static_cast<RequestId>(id), payload);
    if (reply.error == ECHRNG) {
        on_unknown_call_(id);
    }
    return reply;
}

void Service::send(totem::group::ConnectionId connection, std::int32_t id, const Reply& reply,
                   std::span<const std::int32_t> part_header) {
    totem::group::ClientMessage message;
    message.connection = connection;
    message.head_size = static_cast<std::uint16_t>(sizeof(ReplyHeader) + part_header.size_bytes());
    const auto size = static_cast<std::int32_t>(message.head_size + reply.data.size());
    const ReplyHeader header{id, 0, size, 0, -reply.error, 0};
    std::memcpy(message.head.data(), header.data(), sizeof header);
    std::ranges::copy(std::as_bytes(part_header), message.head.begin() + sizeof header);
    if (!reply.data.empty()) {
        message.body = pool_.copy(std::as_bytes(std::span(reply.data)));
    }
    server_.send(std::move(message));
    server_.flush();
}

}  // namespace cfs::api
