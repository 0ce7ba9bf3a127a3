#include "totem/ipc/server.h"

#include <cstring>
#include <future>
#include <poll.h>
#include <utility>

#include "totem/ipc/channel.h"
#include "totem/ipc/clients_thread.h"
#include "totem/ipc/stale_buffers.h"

namespace totem::ipc {

Server::Server(ServerOptions options)
    : options_(std::move(options)),
      channel_(std::make_unique<Channel>()),
      clients_(std::make_unique<ClientsThread>(options_, *channel_)) {
    for (const ServiceEntry& service : options_.services) {
        set_access(service.id, service.access);
    }
}

Server::~Server() {
    stop();
    // The frames that are still on their way are released here, on the thread that owns the pool.
    clients_.reset();
    collect_frames();
}

Result<Server::Started> Server::start() {
    for (const ServiceEntry& service : options_.services) {
        remove_stale_buffers(service.name + options_.name_suffix);
    }
    std::promise<std::string> opened;
    std::future<std::string> outcome = opened.get_future();
    thread_ = std::thread([this, &opened] {
        options_.on_thread_start();
        std::string problem = clients_->open();
        const bool good = problem.empty();
        opened.set_value(std::move(problem));
        if (good) {
            clients_->run();
        }
        clients_->close();
        channel_->ended.store(true, std::memory_order_release);
        channel_->protocol_bell.ring();
    });
    std::string problem = outcome.get();
    if (!problem.empty()) {
        thread_.join();
        return std::unexpected{std::move(problem)};
    }
    return Started{};
}

void Server::withdraw() {
    channel_->stop.store(true, std::memory_order_release);
    channel_->clients_bell.ring();
}

bool Server::ended() const { return channel_->ended.load(std::memory_order_acquire); }

void Server::stop() {
    if (thread_.joinable()) {
        withdraw();
        thread_.join();
    }
}

std::optional<Incoming> Server::next(Lane lane) {
    ByteRing& ring = channel_->requests(lane);
    auto record = ring.front();
    RecordHead head;
    while (record) {
        std::memcpy(&head, record->data(), sizeof head);
        if (head.kind != RecordHead::Kind::kCounters) {
            break;
        }
        take_counters(record->subspan(sizeof head));
        ring.pop();
        record = ring.front();
    }
    if (!record) {
        return std::nullopt;
    }
    Incoming incoming;
    incoming.kind = static_cast<Incoming::Kind>(head.kind);
    incoming.service = head.service;
    incoming.connection = head.connection;
    incoming.pid = head.pid;
    incoming.bytes = record->subspan(sizeof head);
    if (incoming.kind == Incoming::Kind::kOpened) {
        std::memcpy(&incoming.client, std::exchange(incoming.bytes, {}).data(),
                    sizeof incoming.client);
    }
    return incoming;
}

void Server::take_counters(std::span<const std::byte> record) {
    ClientCounters counters;
    std::memcpy(&counters, record.data(), sizeof counters);
    options_.on_counters(counters);
}

void Server::pop(Lane lane) {
    channel_->requests(lane).pop();
    // Against must_close(): either it sees the room, or we see that it waits.
    std::atomic_thread_fence(std::memory_order_seq_cst);
    if (lane == Lane::kOrdered && channel_->ring_awaited.load(std::memory_order_acquire) &&
        !channel_->ordered_beyond(Channel::kRequestsLow)) {
        channel_->ring_awaited.store(false, std::memory_order_relaxed);
        channel_->clients_bell.ring();
    }
}

void Server::arm() { channel_->protocol_bell.arm(); }

void Server::disarm() { channel_->protocol_bell.disarm(); }

int Server::wake_fd() const { return channel_->protocol_bell.fd(); }

void Server::send(group::ClientMessage message) { queue(std::move(message), nullptr); }

void Server::disconnect(group::ConnectionId connection, const char* why) {
    group::ClientMessage message;
    message.connection = connection;
    queue(std::move(message), why);
}

void Server::lose(group::ConnectionId connection, const char* why) {
    lost_.push_back(connection);
    disconnect(connection, why);
}

void Server::queue(group::ClientMessage&& message, const char* disconnect) {
    queued_any_ = true;
    if (message.body.empty()) {
        message.body =
            {};  // a slice of no bytes still holds its frame, and nobody would bring it home
    }
    if (unsent_.empty()) {
        Outgoing outgoing{disconnect, std::move(message)};
        if (channel_->outgoing.push(std::move(outgoing))) {
            return;
        }
        // NOLINTNEXTLINE(bugprone-use-after-move): refused, so untouched
        message = std::move(outgoing.message);
    }
    // The clients' thread is behind. It is waited for up to a bound; a client that then misses a
    // message must not go on as if it had them all.
    const bool full = unsent_.size() >= kUnsentMax || unsent_bytes_ >= kUnsentBytesMax;
    if (disconnect == nullptr && full) {
        lost_.push_back(message.connection);
        message.body = {};
        message.head_size = 0;
        disconnect = kFellBehind;
    }
    unsent_bytes_ += message.body.size();
    unsent_.emplace_back(std::move(message), disconnect);
}

void Server::move_unsent() {
    while (!unsent_.empty()) {
        const std::size_t bytes = unsent_.front().first.body.size();
        Outgoing outgoing{unsent_.front().second, std::move(unsent_.front().first)};
        if (!channel_->outgoing.push(std::move(outgoing))) {
            // NOLINTNEXTLINE(bugprone-use-after-move): refused, so untouched
            unsent_.front().first = std::move(outgoing.message);
            break;
        }
        unsent_bytes_ -= bytes;
        unsent_.pop_front();
    }
}

bool Server::backed_up() {
    if (unsent_.empty()) {
        return false;
    }
    // Against take_outgoing(): either it sees that room is awaited, or we see the room.
    channel_->room_awaited.store(true, std::memory_order_seq_cst);
    std::atomic_thread_fence(std::memory_order_seq_cst);
    move_unsent();
    channel_->clients_bell.ring();
    return !unsent_.empty();
}

void Server::flush() {
    move_unsent();
    if (queued_any_) {
        queued_any_ = !unsent_.empty();
        if (!clients_->send_meanwhile()) {
            channel_->clients_bell.ring();
        }
    }
}

std::vector<group::ConnectionId> Server::take_lost() { return std::exchange(lost_, {}); }

void Server::collect_frames() {
    while (FrameRef* frame = channel_->returns.front()) {
        *frame = FrameRef();
        channel_->returns.pop();
    }
}

void Server::set_ready(bool ready) { channel_->ready.store(ready, std::memory_order_release); }

void Server::set_ordered_stopped(bool stopped) {
    if (channel_->ordered_stopped.load(std::memory_order_relaxed) != stopped) {
        channel_->ordered_stopped.store(stopped, std::memory_order_release);
        channel_->clients_bell.ring();
    }
}

void Server::set_coming(bool coming) {
    if (channel_->coming.load(std::memory_order_relaxed) != coming) {
        channel_->coming.store(coming, std::memory_order_seq_cst);
        std::atomic_thread_fence(std::memory_order_seq_cst);
    }
}

bool Server::streaming() const { return channel_->streaming.load(std::memory_order_acquire); }

bool Server::await_request(std::chrono::nanoseconds at_most) {
    if (next(Lane::kOrdered)) {
        return true;
    }
    const bool was_coming = channel_->coming.load(std::memory_order_relaxed);
    set_coming(false);
    // The bell may be rung late, for a request that has been taken without it.
    const auto until = std::chrono::steady_clock::now() + at_most;
    while (at_most.count() > 0 && !woken_by_client(at_most)) {
        at_most = until - std::chrono::steady_clock::now();
    }
    set_coming(was_coming);
    return next(Lane::kOrdered).has_value();
}

bool Server::woken_by_client(std::chrono::nanoseconds at_most) {
    arm();
    pollfd bell{wake_fd(), POLLIN, 0};
    constexpr std::int64_t kSecond = 1'000'000'000;
    const timespec limit{at_most.count() / kSecond, at_most.count() % kSecond};
    if (!next(Lane::kOrdered)) {
        ::ppoll(&bell, 1, &limit, nullptr);
    }
    disarm();
    return next(Lane::kOrdered) || next(Lane::kLocal);
}

void Server::set_access(group::ServiceId service, const AccessRules& rules) {
    const std::lock_guard lock(channel_->access_mutex);
    channel_->access[service] = rules;
}

}  // namespace totem::ipc
