#include "totem/knet/port.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "totem/core/byte_io.h"
#include "totem/core/carriage.h"
#include "totem/core/check.h"
#include "totem/core/codec.h"
#include "totem/core/copy_bytes.h"

namespace totem::knet {

namespace {

constexpr std::size_t kTypeAt = 3;  // in the header of a frame
constexpr std::size_t kTargetAt = 9;
// A peer that gets no frames for long would take new numbers for old ones. So pings tell it.
constexpr std::uint16_t kFramesPerPing = 8191;

Bytes header_of(const Datagram& datagram) {
    return datagram.head_size != 0 ? std::span(datagram.head).first(datagram.head_size)
                                   : datagram.body.bytes();
}

std::optional<FrameType> type_of(Bytes frame) {
    const auto type = peek_type(frame);
    return type ? std::optional(*type) : std::nullopt;
}

NodeId target_of(Bytes frame) { return ByteReader(frame.subspan(kTargetAt)).node(); }

void set_target(FrameRef& frame, NodeId target) {
    ByteWriter(frame.writable().subspan(kTargetAt)).node(target);
}

// As in corosync, only tokens name their receiver.
NodeId target_for(const Datagram& datagram) {
    const auto type = type_of(header_of(datagram));
    return type == FrameType::kOrfToken || type == FrameType::kCommitToken ? datagram.to : kNoNode;
}

bool same_frame(const Datagram& a, const Datagram& b) {
    return a.body.bytes().data() == b.body.bytes().data() && a.body.size() == b.body.size() &&
           a.head_size == b.head_size && a.head == b.head && target_for(a) == target_for(b);
}

// A frame for another node is dropped. The ring gets the others as udpu would bring them.
FrameRef without_target(FrameRef frame, NodeId self) {
    if (frame.size() < kFrameHeaderBytes ||
        (target_of(frame.bytes()) != kNoNode && target_of(frame.bytes()) != self)) {
        return {};
    }
    set_target(frame, kNoNode);
    return frame;
}

// Monitoring finds the link in use by the counters of data, so only the ring's frames count.
bool counts_as_data(Bytes frame) {
    return frame.size() <= kTypeAt || !is_monitoring(std::to_integer<std::uint8_t>(frame[kTypeAt]));
}

void count_packet(Traffic& traffic, std::size_t bytes) {
    traffic = {traffic.packets + 1, traffic.bytes + bytes};
}

void count_sent(Link& link, const Send& send, const Effects& out) {
    for (const Packet& packet : std::span(out.packets).subspan(send.first, send.count)) {
        link.counters.sent.data.bytes += packet.size();
    }
    link.counters.sent.data.packets += send.count;
}

}  // namespace

Port::Port(const Config& config, FramePool& pool, Host& host)
    : shared_{config, &pool, &host,
              static_cast<std::uint16_t>(config.incarnation % UINT16_MAX + 1)} {
    Effects none;
    reconfigure(config, none);
}

void Port::reconfigure(const Config& config, Effects& out) {
    TOTEM_CHECK(!config.links.empty() && config.links.size() <= LinkSet{}.size());
    TOTEM_CHECK(config.self == shared_.config.self && config.mtu <= kMtuMax);
    TOTEM_CHECK(config.incarnation == shared_.config.incarnation);
    shared_.config = config;
    std::ranges::sort(shared_.config.nodes);
    std::vector<Peer> peers;
    for (const NodeId node : shared_.config.nodes) {
        TOTEM_CHECK(raw(node) <= UINT16_MAX);
        if (node != config.self) {
            const Peer* old = find_peer(node);
            peers.emplace_back(old != nullptr ? *old : Peer(node, shared_)).reconfigure(out);
        }
    }
    peers_ = std::move(peers);
    next_pings_.assign(config.links.size(), Instant{});
    deadline_ = {};
    follow_mtus(out);
}

void Port::on_interface(const LinkChange& change) {
    if (const auto index = index_of(change.link)) {
        for (Peer& peer : peers_) {
            peer.links()[*index].interface_up = change.up;
        }
    }
}

void Port::clear_counters() {
    for (Peer& peer : peers_) {
        for (Link& link : peer.links()) {
            link.counters = {};
        }
    }
}

Peer* Port::find_peer(NodeId node) {
    const auto found = std::ranges::lower_bound(peers_, node, {}, &Peer::node);
    return found != peers_.end() && found->node() == node ? &*found : nullptr;
}

std::optional<std::size_t> Port::index_of(LinkId link) const {
    const std::vector<LinkConfig>& links = shared_.config.links;
    const auto found = std::ranges::find(links, link, &LinkConfig::id);
    return found != links.end() ? std::optional<std::size_t>(found - links.begin()) : std::nullopt;
}

// One size serves all links, so that a frame for all peers is encrypted once.
void Port::follow_mtus(Effects& out) {
    const Config& config = shared_.config;
    const auto fitting = [&config](std::size_t index, std::uint32_t mtu) {
        return config.links[index].capacity(mtu, config.protection) - kDataHeadBytes;
    };
    std::size_t assumed = std::numeric_limits<std::size_t>::max();
    std::optional<std::size_t> known;
    for (std::size_t index = 0; index < config.links.size(); ++index) {
        assumed = std::min(assumed, fitting(index, kMtuAssumed));
        for (const Peer& peer : peers_) {
            const std::uint32_t mtu = peer.links()[index].mtu;
            known =
                mtu == 0 ? known : std::min(known.value_or(kFrameBytesMax), fitting(index, mtu));
        }
    }
    if (std::exchange(piece_, known.value_or(assumed)) != piece_ && known) {
        out.events.push_back(
            {.kind = Event::Kind::kGlobalMtu, .value = piece_ + kDataHeadBytes - kPingBytes});
    }
}

// ---- sending ------------------------------------------------------------------------------------

void Port::send(Instant now, const Datagram& datagram, Effects& out) {
    Peer* peer = find_peer(datagram.to);
    LinkSet links;
    if (const auto index = index_of(datagram.link)) {
        links[*index] = true;
    } else if (datagram.link == kLinkByPings && peer != nullptr) {
        links = peer->choose();
        // The peer may hear a node that does not hear it. Messages are not worth that try.
        if (links.none() && type_of(header_of(datagram)) != FrameType::kData) {
            links.set();
        }
    }
    if (links.none() || peers_.empty() || (datagram.to != kNoNode && peer == nullptr)) {
        return;
    }
    Send send = frame_once(now, datagram, out);
    send.to = datagram.to;
    send.carries = datagram.retransmits ? std::nullopt : send.carries;
    for (std::size_t index = 0; index < shared_.config.links.size(); ++index) {
        if (!links[index]) {
            continue;
        }
        send.link = shared_.config.links[index].id;
        out.sends.push_back(send);
        if (!counts_as_data(header_of(datagram))) {
            continue;
        }
        for (Peer& receiver : peer != nullptr ? std::span(peer, 1) : std::span(peers_)) {
            count_sent(receiver.links()[index], send, out);
        }
    }
}

std::span<const Packet> Port::pack(Instant now, const FrameRef& frame, Effects& out) {
    const Send send = frame_once(now, {.body = frame}, out);
    return std::span(out.packets).subspan(send.first, send.count);
}

Send Port::frame_once(Instant now, const Datagram& datagram, Effects& out) {
    if (out.last && same_frame(out.last->datagram, datagram)) {
        return out.last->send;
    }
    TOTEM_CHECK(header_of(datagram).size() >= kFrameHeaderBytes);
    const NodeId target = target_for(datagram);
    FrameRef frame = datagram.body;
    if (datagram.head_size != 0 || target_of(frame.bytes()) != target) {
        frame = shared_.pool->allocate(datagram.head_size + datagram.body.size());
        const auto head = std::span(datagram.head).first(datagram.head_size);
        copy_bytes(datagram.body.bytes(), copy_bytes(head, frame.writable()));
        set_target(frame, target);
    }
    take_number(now, out);
    const Send send = fragment(std::move(frame), target == kNoNode, out);
    out.last = {datagram, send};
    return send;
}

void Port::take_number(Instant now, Effects& out) {
    shared_.number = static_cast<std::uint16_t>(shared_.number % UINT16_MAX + 1);
    if (shared_.number % kFramesPerPing != 0) {
        return;
    }
    for (Peer& peer : peers_) {
        for (std::size_t index = 0; index < shared_.config.links.size(); ++index) {
            peer.ping(now, index, false, out);
        }
    }
}

Send Port::fragment(FrameRef frame, bool broadcast, Effects& out) {
    const Config& config = shared_.config;
    const auto type = type_of(frame.bytes());
    const bool whole = frame.bytes()[kTypeAt] == std::byte{kProbeFrameType};
    Data data{.number = shared_.number, .broadcast = broadcast};
    if (config.compression != 0 && type == FrameType::kData &&
        frame.size() > config.compression_threshold) {
        if (FrameRef smaller = shared_.host->compress(frame.bytes()); !smaller.empty()) {
            frame = std::move(smaller);
            data.compression = config.compression;
        }
    }
    const std::size_t piece = whole ? frame.size() : piece_;
    const Send send{
        .first = out.packets.size(), .count = (frame.size() + piece - 1) / piece, .carries = type};
    TOTEM_CHECK(send.count < UINT8_MAX);
    data.count = static_cast<std::uint8_t>(send.count);
    for (std::size_t offset = 0; offset < frame.size(); offset += piece, ++data.index) {
        out.packets.push_back(encode({config.self, data},
                                     frame.slice(offset, std::min(piece, frame.size() - offset))));
    }
    return send;
}

// ---- receiving ----------------------------------------------------------------------------------

Port::Arrival Port::receive(Instant now, LinkId link, NodeId source, FrameRef packet,
                            Effects& out) {
    const auto header = decode(packet.bytes());
    if (!header) {
        return {};
    }
    Arrival arrival{header->sender, {}};
    const auto index = index_of(link);
    Peer* peer = header->sender == source && index ? find_peer(source) : nullptr;
    if (const auto* data = std::get_if<Data>(&header->content)) {
        packet = data->channel == 0 ? packet.slice(kDataHeadBytes) : FrameRef{};
        const bool accepted = peer != nullptr && !packet.empty();
        const bool plain = data->count == 1 && data->compression == 0;
        if (accepted && (!plain || counts_as_data(packet.bytes()))) {
            count_packet(peer->links()[*index].counters.received.data,
                         kDataHeadBytes + packet.size());
        }
        if (accepted) {
            packet =
                expand(*data, peer->on_data(now, *index, *data, std::move(packet)), source, out);
        } else if (!plain) {
            return arrival;
        }
        arrival.frame = without_target(std::move(packet), shared_.config.self);
        return arrival;
    }
    if (peer == nullptr) {
        return arrival;
    }
    const std::size_t events = out.events.size();
    if (const auto* ping = std::get_if<Ping>(&header->content)) {
        peer->on_ping(now, *index, *ping, out);
    } else if (const auto* probe = std::get_if<Probe>(&header->content)) {
        count_packet(peer->links()[*index].counters.received.probe, packet.size());
        peer->on_probe(now, *index, *probe, out);
    }
    if (out.events.size() != events) {
        follow_mtus(out);
    }
    deadline_ = std::min(deadline_, peer->deadline().value_or(deadline_));
    return arrival;
}

FrameRef Port::expand(const Data& data, FrameRef frame, NodeId sender, Effects& out) {
    if (data.compression == 0 || frame.empty()) {
        return frame;
    }
    frame = shared_.host->decompress(data.compression, frame.bytes());
    if (frame.empty()) {
        out.events.push_back({Event::Kind::kUndecompressed, sender, {}, data.compression});
    }
    return frame;
}

// ---- time ---------------------------------------------------------------------------------------

void Port::wake(Instant now, Effects& out) {
    for (std::size_t index = 0; index < next_pings_.size(); ++index) {
        if (now < next_pings_[index]) {
            continue;
        }
        next_pings_[index] = now + shared_.config.links[index].ping_interval;
        for (Peer& peer : peers_) {
            peer.ping(now, index, true, out);
        }
    }
    deadline_ = std::ranges::min(next_pings_);
    for (Peer& peer : peers_) {
        peer.expire(now, out);
        deadline_ = std::min(deadline_, peer.deadline().value_or(deadline_));
    }
}

}  // namespace totem::knet
