#include "totem/api/vouched_clients.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "totem/api/layout.h"
#include "totem/core/check.h"

namespace totem::ipc {

namespace {

constexpr std::uint32_t kOrderEvent = 65;
constexpr std::size_t kOrderEventBytes = 40;
constexpr std::uint32_t kTakesAnnouncements = 1;
constexpr std::uint32_t kAnswered = 64;
constexpr std::uint32_t kAnnounce = 65;
constexpr std::size_t kTokenRequestBytes = 24;
// Shorter than the wait for an answer, since the last question has no successor.
constexpr std::chrono::milliseconds kNextQuestionWait{1};

}  // namespace

void VouchedClients::add(ConnectionId connection, const group::GroupName& group, Outbox& out) {
    TOTEM_CHECK(is_offered());
    clients_[connection] = {group};
    send(connection, *vouching_ ? News::kVouching : News::kNotVouching, out);
}

void VouchedClients::delivered(ConnectionId connection, std::span<const std::byte> message,
                               bool own, Instant now) {
    const auto found = clients_.find(connection);
    if (found == clients_.end()) {
        return;
    }
    Client& client = found->second;
    client.delivered += 1;
    client.delivered_at = now;
    const StructReader fields(message);
    const bool question = !own && client.question != 0 && fields.has(0, sizeof client.question) &&
                          fields.u32(0) == client.question;
    if (question) {
        client.questioned_at = now;
    }
    if (client.next.what != Upcoming::kAnswer &&
        (question || (!own && client.next.what == Upcoming::kAfterAnswers))) {
        client.next = {Upcoming::kAnswer};
    }
}

void VouchedClients::sends(ConnectionId connection) {
    if (const auto found = clients_.find(connection); found != clients_.end()) {
        found->second.next = {};
    }
}

bool VouchedClients::is_about_token(std::span<const std::byte> request) {
    const std::uint32_t id = read_request_header(request).id;
    return (id == kAnswered || id == kAnnounce) && request.size() >= kTokenRequestBytes;
}

void VouchedClients::on_request(ConnectionId connection, std::span<const std::byte> request) {
    const auto found = clients_.find(connection);
    if (found == clients_.end()) {
        return;
    }
    const StructReader fields(request);
    if (fields.u32(0) == kAnswered) {
        found->second.answered = fields.u64(16);
    } else {
        found->second.next = {Upcoming{fields.u32(16)}};
        found->second.question = fields.u32(20);
    }
}

void VouchedClients::on_vouching(bool vouching, Outbox& out) {
    if (std::exchange(vouching_, vouching) == vouching) {
        return;
    }
    for (const auto& [connection, client] : clients_) {
        send(connection, vouching ? News::kVouching : News::kNotVouching, out);
    }
}

void VouchedClients::on_frame_dropped(NodeId sender, const group::CpgTable& groups, Outbox& out) {
    for (const auto& [connection, client] : clients_) {
        const auto members = groups.members(client.group);
        if (vouching_ == true &&
            std::ranges::count(members, sender, &group::CpgProcess::node) != 0) {
            send(connection, News::kFrameDropped, out);
        }
    }
}

std::optional<Instant> VouchedClients::await_answers(const group::TokenVisit& visit, Outbox& out) {
    std::optional<Instant> last;
    for (auto& [connection, client] : clients_) {
        if (!visit.on_slow_ring()) {
            last = std::max(last, await_announced(client, visit.arrived, out.now()));
            continue;
        }
        const Instant until = client.delivered_at + visit.per_delivery;
        if (client.answered == client.delivered || until <= out.now()) {
            continue;
        }
        if (std::exchange(client.asked, client.delivered) != client.delivered) {
            send(connection, News::kTokenWaits, out);
        }
        last = std::max(last, std::optional(until));
    }
    return last > out.now() ? last : std::nullopt;
}

// A question that rides with this token must reach the others first, or they would answer in turn.
std::optional<Instant> VouchedClients::await_announced(Client& client, Instant arrived,
                                                       Instant now) {
    Announced& next = client.next;
    const bool answer = next.what == Upcoming::kAnswer;
    if ((!answer && next.what != Upcoming::kNextQuestion) || client.questioned_at == arrived) {
        return std::nullopt;
    }
    next.until = next.until.value_or(now + (answer ? group::kAnswerWaitMax : kNextQuestionWait));
    return next.until;
}

void VouchedClients::send(ConnectionId connection, News news, Outbox& out) {
    const Client& client = clients_.at(connection);
    MessageBuilder event(connection, ClientMessage::Kind::kEvent, kOrderEvent, kOrderEventBytes,
                         out.pool());
    event.u32(24, static_cast<std::uint32_t>(news)).u32(28, kTakesAnnouncements);
    event.u64(32, client.delivered);
    withheld_->pass(client.group, event.take(), false, out);
}

}  // namespace totem::ipc
