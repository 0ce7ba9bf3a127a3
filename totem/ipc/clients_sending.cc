// ClientsThread, the half that sends: answers and events to clients, and what a slow one is owed.
#include <algorithm>
#include <array>
#include <cerrno>
#include <sys/uio.h>
#include <utility>

#include "totem/core/text.h"
#include "totem/ipc/clients_thread.h"
#include "totem/ipc/deferred_wakeup.h"
#include "totem/ipc/event_batch.h"
#include "totem/ipc/lost_memory.h"

namespace totem::ipc {

namespace {

// libqb only reads through the pointer.
iovec part_of(std::span<const std::byte> bytes) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast)
    return {const_cast<std::byte*>(bytes.data()), bytes.size()};
}

}  // namespace

void ClientsThread::take_outgoing() {
    std::size_t taken = 0;
    for (; taken < kOutgoingPerRound; ++taken) {
        Outgoing* outgoing = channel_.outgoing.front();
        if (outgoing == nullptr) {
            break;
        }
        const auto found =
            connections_.find(static_cast<std::uint32_t>(outgoing->message.connection));
        if (const std::size_t sent = found != connections_.end() ? send_batch(*found->second) : 0) {
            taken += sent - 1;
            continue;
        }
        group::ClientMessage message = std::move(outgoing->message);
        const char* disconnect = outgoing->disconnect;
        channel_.outgoing.pop();
        if (found == connections_.end()) {
            give_back(std::move(message.body));
        } else if (disconnect != nullptr) {
            doom(*found->second, disconnect);
        } else {
            defer_wakeups(next_wakes(*found->second));
            deliver(*found->second, std::move(message));
            defer_wakeups(false);
        }
    }
    std::atomic_thread_fence(std::memory_order_seq_cst);
    if (taken > 0 && channel_.room_awaited.load(std::memory_order_relaxed)) {
        channel_.room_awaited.store(false, std::memory_order_seq_cst);
        channel_.protocol_bell.ring();
    }
}

bool ClientsThread::next_wakes(const Connection& connection) {
    const Outgoing* next = channel_.outgoing.front();
    return next != nullptr && next->message.connection == connection.id &&
           next->disconnect == nullptr &&
           next->message.kind == group::ClientMessage::Kind::kEvent && !connection.batches &&
           next->message.body.size() <= kMeanwhileBytes && connection.bytes_owed < kEventsPerWakeup;
}

bool ClientsThread::send_meanwhile() {
    const std::unique_lock awake(awake_, std::try_to_lock);
    if (!awake.owns_lock() || channel_.outgoing.size() > kMeanwhileMessages) {
        return false;
    }
    while (Outgoing* outgoing = channel_.outgoing.front()) {
        const auto found =
            connections_.find(static_cast<std::uint32_t>(outgoing->message.connection));
        if (found == connections_.end() || must_wait_for(*found->second, *outgoing)) {
            return false;
        }
        if (send_batch(*found->second) == 0) {
            deliver(*found->second, std::move(outgoing->message));
            channel_.outgoing.pop();
        }
    }
    return behind_.empty() && doomed_.empty() && unreturned_.empty() && !loop_.changed();
}

// libqb sends an event's byte at once or not at all, but those that it still owes until the client
// has taken them.
bool ClientsThread::must_wait_for(const Connection& connection, const Outgoing& outgoing) {
    return outgoing.disconnect != nullptr || connection.bytes_left ||
           outgoing.message.body.bytes().size() > kMeanwhileBytes;
}

void ClientsThread::set_bytes_left(qb_ipcs_connection_t* handle, bool left) {
    auto* connection = static_cast<Connection*>(qb_ipcs_context_get(handle));
    if (connection != nullptr) {
        connection->bytes_left = left;
        connection->bytes_owed = left ? connection->bytes_owed : 0;
    }
}

void ClientsThread::deliver(Connection& connection, group::ClientMessage&& message) {
    if (connection.doomed) {
        give_back(std::move(message.body));
        return;
    }
    count_answer(connection);
    const bool reply = message.kind == group::ClientMessage::Kind::kReply;
    Backlog& backlog = reply ? connection.replies : connection.events;
    if (backlog.empty()) {
        switch (send_now(connection, message, message.body.bytes())) {
            case Sent::kDone:
            case Sent::kGone:
                give_back(std::move(message.body));
                return;
            case Sent::kFull:
                break;
        }
    }
    const bool first = connection.replies.empty() && connection.events.empty();
    FrameRef free;
    if (!backlog.push(std::move(message), free)) {
        // NOLINTNEXTLINE(bugprone-use-after-move): refused, so untouched
        give_back(std::move(message.body));
        doom(connection, totem::text("does not read: disconnected with {} messages unread",
                                     connection.events.size() + connection.replies.size()));
        return;
    }
    give_back(std::move(free));
    if (first) {
        behind_.push_back(static_cast<std::uint32_t>(connection.id));
        retry_ = kRetryFirst;
    }
    if (kept_bytes_ > options_.backlogs_bytes_max) {
        doom_furthest_behind();
    }
}

std::size_t ClientsThread::send_batch(Connection& connection) {
    if (!connection.batches || connection.doomed || !connection.events.empty()) {
        return 0;
    }
    std::array<iovec, 1 + 2 * kBatchEvents> parts{};
    std::size_t used = 1;
    std::size_t size = batch::kHeaderBytes;
    std::size_t count = 0;
    for (; count < kBatchEvents; ++count) {
        const Outgoing* next = channel_.outgoing.at(count);
        if (next == nullptr || next->message.connection != connection.id ||
            next->message.kind != group::ClientMessage::Kind::kEvent ||
            must_wait_for(connection, *next)) {
            break;
        }
        const group::ClientMessage& event = next->message;
        parts.at(used++) = part_of(std::span(event.head).first(event.head_size));
        if (!event.body.empty()) {
            parts.at(used++) = part_of(event.body.bytes());
        }
        size += event.head_size + event.body.size();
    }
    const auto header = batch::header(size);
    parts.front() = part_of(header);
    if (count < 2 || size > connection.message_bytes_max ||
        send_parts(connection, true, std::span(parts).first(used)) != Sent::kDone) {
        return 0;
    }
    count_answer(connection);
    for (std::size_t i = 0; i < count; ++i) {
        give_back(std::move(channel_.outgoing.front()->message.body));
        channel_.outgoing.pop();
    }
    return count;
}

void ClientsThread::count_answer(Connection& connection) {
    connection.unanswered = 0;
    if (connection.door->lane == Lane::kOrdered) {
        unanswered_ = 0;  // whoever waited for this need not wait for us
    }
}

// Each is within its own bound, but there are many.
void ClientsThread::doom_furthest_behind() {
    Connection* furthest = nullptr;
    for (const std::uint32_t id : behind_) {
        const auto found = connections_.find(id);
        if (found != connections_.end() && !found->second->doomed &&
            (furthest == nullptr || furthest->kept() < found->second->kept())) {
            furthest = found->second.get();
        }
    }
    if (furthest != nullptr) {
        doom(*furthest, totem::text("does not read, and too much is kept for all clients: "
                                    "disconnected with {} messages unread",
                                    furthest->events.size() + furthest->replies.size()));
        // At once: what is still counted when the next message comes would cost others their place.
        forget_unread(*furthest);
    }
}

void ClientsThread::forget_unread(Connection& connection) {
    for (Backlog* backlog : {&connection.replies, &connection.events}) {
        while (!backlog->empty()) {
            give_back(backlog->pop());
        }
    }
}

ClientsThread::Sent ClientsThread::send_now(Connection& connection, group::ClientMessage& message,
                                            std::span<const std::byte> body) {
    // libqb would answer "try again" for ever.
    if (message.head_size + body.size() > connection.message_bytes_max) {
        doom(connection, "asked for a buffer too small for a message: disconnected");
        return Sent::kGone;
    }
    const std::array parts{part_of(std::span(message.head).first(message.head_size)),
                           part_of(body)};
    return send_parts(connection, message.kind == group::ClientMessage::Kind::kEvent,
                      std::span(parts).first(body.empty() ? 1 : 2));
}

ClientsThread::Sent ClientsThread::send_parts(Connection& connection, bool event,
                                              std::span<const iovec> parts) {
    if (event && connection.bytes_owed >= kBytesOwedMax) {
        return Sent::kFull;
    }
    const auto send = event ? qb_ipcs_event_sendv : qb_ipcs_response_sendv;
    ssize_t result = 0;
    if (!survives([&] { result = send(connection.handle, parts.data(), parts.size()); })) {
        qb_ipcs_connection_unref(connection.handle);  // taken by the call that was left
        watch_again_for_lost_memory();
        doom(connection, kTookMemory);
        return Sent::kGone;
    }
    if (result >= 0) {
        connection.events_given += event ? 1 : 0;
        connection.bytes_owed += event && connection.bytes_left ? 1 : 0;
        return Sent::kDone;
    }
    if (result == -EAGAIN || result == -ENOBUFS || result == -ETIMEDOUT) {
        return Sent::kFull;
    }
    doom(connection, {});  // it is gone, or about to be
    return Sent::kGone;
}

void ClientsThread::retry_backlogs() {
    while (!unreturned_.empty() && channel_.returns.push(std::move(unreturned_.back()))) {
        unreturned_.pop_back();
    }
    if (behind_.empty()) {
        return;
    }
    bool progress = false;
    std::erase_if(behind_, [this, &progress](std::uint32_t id) {
        const auto found = connections_.find(id);
        if (found == connections_.end()) {
            return true;
        }
        Connection& connection = *found->second;
        progress = drain(connection, connection.replies) || progress;
        progress = drain(connection, connection.events) || progress;
        return connection.replies.empty() && connection.events.empty();
    });
    retry_ = progress ? kRetryFirst : std::min(retry_ * 2, kRetryMax);
}

bool ClientsThread::drain(Connection& connection, Backlog& backlog) {
    bool progress = false;
    while (!backlog.empty() && !connection.doomed) {
        Kept& kept = backlog.front();
        if (send_now(connection, kept.message, kept.body()) != Sent::kDone) {
            break;
        }
        give_back(backlog.pop());
        progress = true;
    }
    return progress;
}

void ClientsThread::doom(Connection& connection, const std::string& why) {
    if (connection.doomed) {
        return;
    }
    connection.doomed = true;
    connection.why = why;
    doomed_.push_back(static_cast<std::uint32_t>(connection.id));
}

void ClientsThread::doom_all(const std::vector<void*>& handles, const char* why) {
    for (const void* handle : handles) {
        const auto found = std::ranges::find(
            connections_, handle, [](const auto& entry) { return entry.second->handle; });
        if (found != connections_.end()) {
            doom(*found->second, why);
        }
    }
}

// Not where it was doomed, which may be on the protocol thread.
void ClientsThread::tell_why(Connection& connection) {
    const std::string why = std::exchange(connection.why, {});
    if (!why.empty()) {
        static_cast<void>(tell_of(connection, put_out_, LogLevel::kWarning, why));
    }
}

void ClientsThread::disconnect_doomed() {
    // They keep this thread busy, and libqb may wait for each of them.
    doom_all(loop_.take_fruitless(), "announces requests that do not come: disconnected");
    doom_all(loop_.take_lost(), kTookMemory);
    const std::vector<std::uint32_t> doomed = std::exchange(doomed_, {});
    for (const std::uint32_t id : doomed) {
        const auto found = connections_.find(id);
        if (found != connections_.end()) {
            tell_why(*found->second);
            qb_ipcs_disconnect(found->second->handle);
            watch_again_for_lost_memory();
        }
    }
}

void ClientsThread::give_back(FrameRef frame) {
    if (frame.empty()) {
        return;
    }
    if (!unreturned_.empty() || !channel_.returns.push(std::move(frame))) {
        // NOLINTNEXTLINE(bugprone-use-after-move): refused, so untouched
        unreturned_.push_back(std::move(frame));
    }
}

}  // namespace totem::ipc
