#include "totem/api/vouched_clients.h"

#include <algorithm>
#include <utility>

#include "totem/api/layout.h"
#include "totem/core/check.h"

namespace totem::ipc {

namespace {

constexpr std::uint32_t kOrderEvent = 65;
constexpr std::size_t kOrderEventBytes = 40;

}  // namespace

void VouchedClients::add(ConnectionId connection, const group::GroupName& group, Outbox& out) {
    TOTEM_CHECK(is_offered());
    clients_[connection] = {group};
    send(connection, *vouching_ ? News::kVouching : News::kNotVouching, out);
}

void VouchedClients::delivered(ConnectionId connection, Instant now) {
    if (const auto found = clients_.find(connection); found != clients_.end()) {
        found->second.delivered += 1;
        found->second.delivered_at = now;
    }
}

void VouchedClients::answered(ConnectionId connection, std::uint64_t messages) {
    if (const auto found = clients_.find(connection); found != clients_.end()) {
        found->second.answered = messages;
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

std::optional<Instant> VouchedClients::await_answers(Instant horizon, Outbox& out) {
    std::optional<Instant> last;
    for (auto& [connection, client] : clients_) {
        if (client.answered == client.delivered || client.delivered_at <= horizon) {
            continue;
        }
        if (std::exchange(client.asked, client.delivered) != client.delivered) {
            send(connection, News::kTokenWaits, out);
        }
        last = std::max(last, std::optional(client.delivered_at));
    }
    return last;
}

void VouchedClients::send(ConnectionId connection, News news, Outbox& out) {
    const Client& client = clients_.at(connection);
    MessageBuilder event(connection, ClientMessage::Kind::kEvent, kOrderEvent, kOrderEventBytes,
                         out.pool());
    event.u32(24, static_cast<std::uint32_t>(news)).u64(32, client.delivered);
    withheld_->pass(client.group, event.take(), false, out);
}

}  // namespace totem::ipc
