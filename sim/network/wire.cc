#include "sim/network/wire.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

#include "sim/model/random.h"
#include "sim/trace/link_record.h"
#include "totem/link/frames.h"

namespace sim {

namespace {

constexpr std::size_t kTypeOffset = 3;

// A decoder of the protocol would take it for a good frame.
bool decodes(totem::Bytes frame) {
    const auto type = totem::peek_type(frame);
    if (!type) {
        return totem::link::decode_heartbeat(frame) || totem::link::decode_beacon(frame) ||
               totem::link::decode_probe(frame) || totem::link::decode_fragment(frame) ||
               totem::link::decode_envelope(frame);
    }
    switch (*type) {
        case totem::FrameType::kOrfToken:
            return totem::decode_orf_token(frame).has_value();
        case totem::FrameType::kData:
            return totem::decode_data_header(frame).has_value();
        case totem::FrameType::kMergeDetect:
            return totem::decode_merge_detect(frame).has_value();
        case totem::FrameType::kJoin:
            return totem::decode_join(frame).has_value();
        case totem::FrameType::kCommitToken:
            return totem::decode_commit_token(frame).has_value();
        case totem::FrameType::kHoldCancel:
            return totem::decode_hold_cancel(frame).has_value();
    }
    return false;
}

}  // namespace

std::uint64_t hash_bytes(totem::Bytes bytes) {
    std::uint64_t h = bytes.size();
    while (bytes.size() >= sizeof(std::uint64_t)) {
        std::uint64_t word = 0;
        std::memcpy(&word, bytes.data(), sizeof(word));
        h = (h ^ word) * 0x9E3779B97F4A7C15ULL;
        h ^= h >> 29U;
        bytes = bytes.subspan(sizeof(word));
    }
    std::uint64_t rest = 0;
    std::memcpy(&rest, bytes.data(), bytes.size());
    return mix(h ^ rest);
}

Wire::Wire(const Options& options, EventQueue& queue)
    : queue_(&queue), network_(options), nodes_(options.nodes), sealed_(options.sealed) {
    if (options.networks.knet) {
        knet_.emplace(options, network_, queue);
    }
}

void Wire::open_port(Instant now, std::uint32_t node, std::uint32_t life) {
    if (knet_) {
        knet_->start(now, node, life);
        drain_port(now, node);
    }
}

void Wire::close_port(std::uint32_t node) {
    if (knet_) {
        knet_->stop(node);
    }
}

void Wire::wake_port(Instant now, std::uint32_t node) {
    if (knet_) {
        knet_->wake(now, node);
        drain_port(now, node);
    }
}

bool Wire::unwrap(Instant now, std::uint32_t node, Packet& packet) {
    if (!knet_ || packet.from == node) {
        return true;
    }
    packet.frame = knet_->receive(now, {static_cast<std::uint32_t>(packet.link), packet.from, node},
                                  packet.frame.bytes());
    drain_port(now, node);
    return !packet.frame.empty();
}

void Wire::drain_port(Instant now, std::uint32_t node) {
    TOTEM_CHECK(knet_.has_value());
    for (const KnetPorts::Outgoing& out : knet_->outgoing()) {
        transmit_packet(now, node, out.kind, out.datagram);
    }
    knet_->outgoing().clear();
}

void Wire::schedule(Instant at, std::uint32_t to, Packet packet) {
    std::uint32_t slot = 0;
    if (free_.empty()) {
        slot = static_cast<std::uint32_t>(slots_.size());
        slots_.push_back(std::move(packet));
    } else {
        slot = free_.back();
        free_.pop_back();
        slots_[slot] = std::move(packet);
    }
    queue_->push(
        {.at = at, .kind = EventKind::kArrive, .node = static_cast<std::uint8_t>(to), .a = slot});
}

Packet Wire::take(std::uint32_t slot) {
    free_.push_back(slot);
    return std::move(slots_[slot]);
}

Packet Wire::damage(const totem::FrameRef& frame, std::uint64_t noise) {
    Packet packet;
    const std::uint32_t way = below(noise, 4);
    const std::uint64_t h = mix(noise);
    packet.frame = pool_.copy(frame.bytes());
    const auto bytes = packet.frame.writable();
    if (way == 0 || bytes.size() <= kTypeOffset) {
        packet.frame.truncate(below(h, static_cast<std::uint32_t>(bytes.size())));
    } else if (way == 1) {
        const std::size_t reach = sealed_ ? bytes.size() : 4;
        bytes[below(h, static_cast<std::uint32_t>(reach))] ^=
            static_cast<std::byte>(1U << (h & 7U));
    } else {
        std::uint64_t garbage = h;
        for (std::byte& byte : bytes) {
            garbage = mix(garbage + 1);
            byte = static_cast<std::byte>(garbage & 0xFFU);
        }
        if (way == 3) {  // a good header before the garbage
            std::copy_n(frame.bytes().begin(), std::min<std::size_t>(5, bytes.size()),
                        bytes.begin());
        }
    }
    packet.ignorable = true;
    return packet;
}

void Wire::transmit_to(Instant now, std::uint32_t from, std::uint32_t to, const Outgoing& out) {
    ++sent_;
    const std::size_t bytes = knet_ ? knet_->wire_bytes(out.frame.size()) : out.frame.size();
    const auto fate = network_.send(now, {static_cast<std::uint32_t>(out.link), from, to},
                                    {out.kind, bytes, !out.to_one, out.number});
    for (std::uint32_t i = 0; i < fate.count; ++i) {
        const PacketNetwork::Copy& copy = fate.copies.at(i);
        if (copy.corrupt && knet_) {
            continue;  // its hash gives it away before the core sees it
        }
        Packet packet{.frame = out.frame, .replayed = copy.replayed, .ping = out.ping};
        if (copy.corrupt) {
            packet = damage(out.frame, copy.noise);
        }
        if (copy.corrupt && !sealed_ && decodes(packet.frame.bytes())) {
            continue;  // an unsealed ring cannot tell; the checksum of UDP would
        }
        packet.sent_at = now;
        packet.from = static_cast<std::uint8_t>(from);
        packet.link = out.link;
        packet.link_frame = out.kind == kLinkFrame && !out.ping;
        packet.token = out.kind == totem::FrameType::kOrfToken;
        std::uint32_t receiver = to;
        if (sealed_ && copy.replayed) {  // who recorded it may send it to anybody
            receiver = (from + 1 + below(copy.noise, nodes_ - 1)) % nodes_;
            packet.ignorable = out.to_one && receiver != to;
        }
        schedule(now + copy.delay, receiver, std::move(packet));
    }
}

void Wire::transmit(Instant now, std::uint32_t from, totem::FrameType kind,
                    const totem::Datagram& datagram) {
    if (knet_) {
        knet_->send(now, from, kind, datagram);
        drain_port(now, from);
    } else {
        transmit_packet(now, from, kind, datagram);
    }
}

void Wire::transmit_packet(Instant now, std::uint32_t from, std::optional<totem::FrameType> kind,
                           const totem::Datagram& datagram) {
    const Outgoing out{kind.value_or(kLinkFrame), datagram.link, datagram.to != totem::kNoNode,
                       flatten(pool_, datagram),  sent_ + 1,     !kind};
    if (datagram.to != totem::kNoNode) {
        const std::uint32_t to = totem::raw(datagram.to) - 1;
        if (to < nodes_) {
            transmit_to(now, from, to, out);
        }
        return;
    }
    for (std::uint32_t to = 0; to < nodes_; ++to) {
        if (to != from) {
            transmit_to(now, from, to, out);
        }
    }
}

void Wire::loop_back(Instant now, std::uint32_t node, const totem::Datagram& datagram) {
    Packet packet{
        .frame = flatten(pool_, datagram), .sent_at = now, .from = static_cast<std::uint8_t>(node)};
    schedule(now + std::chrono::microseconds{1}, node, std::move(packet));
}

}  // namespace sim
