// The clients' thread: what clients ask for goes to the protocol thread.
#include <algorithm>
#include <utility>

#include "totem/core/copy_bytes.h"
#include "totem/ipc/clients_thread.h"
#include "totem/ipc/lost_memory.h"

namespace totem::ipc {

void ClientsThread::request(qb_ipcs_connection_t* handle, std::span<const std::byte> bytes) {
    loop_.note_progress();
    auto* connection = static_cast<Connection*>(qb_ipcs_context_get(handle));
    if (connection == nullptr || connection->doomed) {
        return;
    }
    // The size of the piece lies in memory shared with the client; within the ring's size it can be
    // read wherever it starts, since the ring is mapped twice in a row.
    // A client may ask for larger buffers than any request of the doors needs; the way to the
    // protocol thread has room for what they need only.
    if (bytes.size() > std::min(connection->message_bytes_max, Channel::kRequestBytesMax) ||
        bytes.size() < sizeof(qb_ipc_request_header)) {
        doom(*connection, "sent a request of impossible size");
        return;
    }
    if (connection->door->shows_counters) {
        tell_all_counters();
    }
    if (!post_request(*connection, bytes)) {
        doom(*connection, kTookMemory);
    }
}

// Input for Streaming: how many ordered requests one client has sent since its last answer.
void ClientsThread::count_unanswered(Connection& connection) {
    if (std::exchange(connection.rests, rests_) != rests_) {
        connection.unanswered = 0;
    }
    ++connection.unanswered;
    if (connection.door->lane == Lane::kOrdered) {
        unanswered_ = std::max(unanswered_, connection.unanswered);
    }
}

// False: the memory that is shared with the client is gone.
bool ClientsThread::post_request(Connection& connection, std::span<const std::byte> bytes) {
    bool filtered = false;
    bool streams = false;
    const auto asks = connection.door->asks_for_batches;
    const auto about_token = connection.door->is_about_token;
    if (!survives([&] {
            filtered = connection.filter && connection.filter->concerns(bytes);
            connection.batches = connection.batches || (asks != nullptr && asks(bytes));
            streams = about_token == nullptr || !about_token(bytes);
        })) {
        return false;
    }
    if (streams) {
        count_unanswered(connection);
    }
    if (!filtered) {
        return post(connection.door->lane, connection.head_of(RecordHead::Kind::kRequest), bytes);
    }
    std::vector<std::byte> request(bytes.size());
    if (!survives([&] { copy_bytes(bytes, request); })) {
        return false;
    }
    const RequestFilter::Served served = connection.filter->serve(request, connection.uid);
    if (!served.warning.empty()) {
        tell_of(connection, filtered_, LogLevel::kWarning, served.warning);
    }
    return post(connection.door->lane, connection.head_of(RecordHead::Kind::kRequest),
                served.request.empty() ? request : served.request);
}

// `bytes` may lie in memory that is shared with a client. False: it is gone, and nothing is posted.
bool ClientsThread::post(Lane lane, const RecordHead& head, std::span<const std::byte> bytes) {
    posted_.at(static_cast<std::size_t>(lane)) = true;
    auto& overflow = overflow_.at(static_cast<std::size_t>(lane));
    const auto head_bytes = std::as_bytes(std::span(&head, 1));
    ByteRing& ring = channel_.requests(lane);
    bool pushed = false;
    if (overflow.empty() && !survives([&] { pushed = ring.push(head_bytes, bytes); })) {
        return false;
    }
    if (pushed) {
        return true;
    }
    // libqb has consumed the request whatever we say, so it is kept; the lane's gate closes, and
    // one more request of each connection is all that can follow.
    std::vector<std::byte> record(head_bytes.size() + bytes.size());
    const auto body = copy_bytes(head_bytes, record);
    if (!survives([&] { copy_bytes(bytes, body); })) {
        return false;
    }
    overflow.push_back(std::move(record));
    return true;
}

void ClientsThread::post_overflow() {
    for (std::size_t lane = 0; lane < kLanes; ++lane) {
        auto& overflow = overflow_.at(lane);
        ByteRing& ring = channel_.requests(static_cast<Lane>(lane));
        while (!overflow.empty() && ring.push(overflow.front(), {})) {
            overflow.pop_front();
            posted_.at(lane) = true;
        }
    }
}

}  // namespace totem::ipc
