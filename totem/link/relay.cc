#include "totem/link/relay.h"

#include <algorithm>
#include <utility>

namespace totem::link {

namespace {

// Ends a frame that circles while routes change.
constexpr std::uint8_t kForwardsMax = 8;

}  // namespace

void Relay::plan(Instant now) {
    routes_.clear();
    for (const Contact& contact : table_->contacts()) {
        if (const NodeId via = table_->relay_for(now, contact); via != kNoNode) {
            routes_.push_back({contact.node, via});
        }
    }
}

void Relay::send(const Datagram& datagram, std::vector<Datagram>& out) {
    const NodeId self = settings_->config.self;
    for (const Route& route : routes_) {
        if (datagram.to == kNoNode || datagram.to == route.to) {
            send_envelope({self, self, route.to, kForwardsMax}, route.via,
                          datagram.head_size == 0 ? datagram.body : flatten(*pool_, datagram), out);
        }
    }
}

bool Relay::carries(NodeId to) const {
    return std::ranges::find(routes_, to, &Route::to) != routes_.end();
}

std::optional<Received> Relay::receive(Instant now, const Received& received,
                                       std::vector<Datagram>& out) {
    const NodeId self = settings_->config.self;
    const auto envelope = decode_envelope(received.frame.bytes());
    if (!envelope || envelope->origin == self || table_->find(envelope->origin) == nullptr) {
        return std::nullopt;
    }
    FrameRef frame = received.frame.slice(kEnvelopeBytes, received.frame.size() - kEnvelopeBytes);
    if (envelope->to == self) {
        return Received{received.link, std::move(frame), envelope->origin};
    }
    const Contact* receiver = table_->find(envelope->to);
    if (envelope->forwards_left == 0 || receiver == nullptr || !receiver->judged() ||
        table_->lapsed(now, *receiver)) {
        return std::nullopt;
    }
    const NodeId via = table_->relay_for(now, *receiver);
    const bool back = via == envelope->from || via == envelope->origin;
    const auto left = static_cast<std::uint8_t>(envelope->forwards_left - 1);
    const Envelope next{self, envelope->origin, envelope->to, left};
    const bool detour = via != kNoNode && !back;
    // A path that has just been repaired still counts as poor, and may be the only one.
    if (!detour || table_->recent(now, *receiver)) {
        send_envelope(next, envelope->to, frame, out);
    }
    if (detour) {
        send_envelope(next, via, std::move(frame), out);
    }
    return std::nullopt;
}

void Relay::send_envelope(const Envelope& envelope, NodeId next, FrameRef frame,
                          std::vector<Datagram>& out) {
    Datagram datagram{.to = next, .head_size = kEnvelopeBytes, .body = std::move(frame)};
    encode_envelope(envelope, std::span(datagram.head).first<kEnvelopeBytes>());
    router_->send_envelope(datagram, out);
}

}  // namespace totem::link
