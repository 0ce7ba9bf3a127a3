// Frames in and out of a simulated node, and what of them the checkers hear.
#include <utility>
#include <vector>

#include "sim/model/random.h"
#include "sim/node/sim_node.h"
#include "sim/trace/frame_rules.h"
#include "totem/core/codec.h"
#include "totem/core/receive_window.h"
#include "totem/core/stats.h"
#include "totem/core/text.h"
#include "totem/link/frames.h"

namespace sim {

namespace {

Fate fate_of(bool moved, bool taken) {
    if (moved) {
        return Fate::kMoved;
    }
    return taken ? Fate::kTaken : Fate::kIgnored;
}

DatagramSent describe(const Where& where, totem::FrameType kind, const totem::Datagram& datagram,
                      totem::FramePool& pool) {
    DatagramSent event{where, static_cast<std::uint32_t>(datagram.link), datagram.to, kind};
    static const std::size_t kSmallest = totem::link::bare_size({});
    if (kind != totem::FrameType::kOrfToken || datagram.body.size() <= kSmallest) {
        return event;
    }
    std::vector<totem::link::Rider> riders;
    if (const auto token = totem::decode_orf_token(datagram.body.bytes())) {
        totem::link::decode_riders(pool, datagram.body, *token, riders);
    }
    for (const totem::link::Rider& rider : riders) {
        ++event.riders;
        event.own_riders += rider.header.from == id_of(where.node) ? 1 : 0;
    }
    return event;
}

}  // namespace

totem::FrameRef SimNode::open(Instant now, const Packet& packet) {
    totem::FrameRef frame = pool_.copy(packet.frame.bytes());
    if (port_ == nullptr || packet.from == index_) {
        return frame;
    }
    SealedPort::Opened opened = port_->open(clock_.local(now), packet.link, std::move(frame));
    world_.recorder.publish(FrameOpened{where(), packet.ignorable, opened.accepted, opened.name});
    for (const totem::Datagram& reply : opened.replies) {
        // The handshake of two seals; the network treats it like the ring's smallest frame.
        world_.wire.transmit(now, index_, totem::FrameType::kHoldCancel, reply);
    }
    return packet.sealed_only ? totem::FrameRef{} : std::move(opened.frame);
}

void SimNode::put_on_wire(totem::FrameType kind, const totem::Datagram& datagram) {
    if (datagram.to == id_of(index_)) {
        world_.wire.loop_back(now_, index_, datagram);
    } else if (config_host_ != nullptr && config_host_->withholds(datagram.to)) {
        return;
    } else if (port_ != nullptr) {
        world_.wire.transmit(now_, index_, kind, port_->seal(datagram));
    } else {
        world_.wire.transmit(now_, index_, kind, datagram);
    }
}

// A node that runs late notices its pause with whatever its ring is told first, and that it is over
// likewise. An empty datagram lets it do that, so that nothing of it is blamed on the frame behind.
bool SimNode::settle_pause(Instant now) {
    if (late_until_ || deadline_passed(now)) {
        step(now, totem::Input{totem::Received{totem::LinkId{0}, pool_.allocate(0)}});
        const bool over = late_until_ && *late_until_ <= clock_.local(now);
        late_until_ = over ? std::nullopt : late_until_;
    }
    return alive();
}

// The frames that make up nearly all traffic, which a node cannot refuse without losing order: not
// worth a hash of everything.
bool SimNode::ordinary(const FrameRule& rule, totem::Bytes frame) const {
    const auto type = totem::peek_type(frame);
    if (type && *type == totem::FrameType::kMergeDetect) {
        return rule.reach != Reach::kNothing;
    }
    if (rule.reach != Reach::kAnything || !type) {
        return false;
    }
    if (*type == totem::FrameType::kData) {
        const auto header = totem::decode_data_header(frame);
        std::uint32_t from = 0;
        return header && configuration_ && header->ring == configuration_->ring &&
               header->seq - snapshot_->released < totem::ReceiveWindow::kCapacity &&
               index_of(header->system_from, world_.options.nodes, from) &&
               (configuration_->members & mask_of(from)) != 0;
    }
    return *type == totem::FrameType::kOrfToken || *type == totem::FrameType::kHoldCancel;
}

FrameRule SimNode::rule_now(const Packet& packet, totem::Bytes frame) const {
    if (packet.ignorable) {
        return {Reach::kNothing, "M15", "damaged frame"};
    }
    const bool stale = clock_.local(now_) < stale_until_;
    return rule_for({.self = id_of(index_),
                     .snapshot = &*snapshot_,
                     .members = configuration_ ? configuration_->members : mask_of(index_),
                     .originated = frame_trace_.token_ring() == machine_->node().ring(),
                     .pause = stale ? pause_ : Pause::kNone},
                    frame);
}

void SimNode::receive(Instant now, const Packet& packet) {
    now_ = now;
    if (networks_ != nullptr && packet.from != index_ && !networks_->has(packet.link)) {
        return;
    }
    if (config_host_ != nullptr && packet.from != index_ && config_host_->intercept(now, packet)) {
        return;
    }
    const totem::FrameRef frame = open(now, packet);
    if ((port_ != nullptr && frame.empty()) || !settle_pause(now)) {
        return;
    }
    const bool whole = networks_ == nullptr || packet.ignorable;
    const totem::Received input{packet.link, frame, whole ? totem::kNoNode : id_of(packet.from)};
    const totem::FrameRef for_ring =
        whole ? frame : networks_->for_the_ring(clock_.local(now), frame, pool_);
    if (!whole && for_ring.empty()) {
        step(now, totem::Input{input});
        return;
    }
    const auto type = totem::peek_type(for_ring.bytes());
    if (world_.options.networks.count > 1 && !whole && type &&
        *type == totem::FrameType::kOrfToken) {
        world_.recorder.tell_checkers(TokenArrived{where(), for_ring.bytes()});
    }
    step_judged(packet, for_ring, input);
}

void SimNode::step_judged(const Packet& packet, const totem::FrameRef& frame,
                          totem::Received input) {
    const totem::Node& node = machine_->node();
    // The riders of a token that the ring must drop count as messages that came alone.
    const auto riders = frame_trace_.new_riders(frame, pool_);
    const bool only_riders =
        !riders.empty() && rule_now(packet, frame.bytes()).reach == Reach::kNothing;
    const totem::Bytes bytes = (only_riders ? riders.front().frame : frame).bytes();
    // Nothing when what comes is not to be taken for a frame.
    std::optional<totem::FrameType> type;
    if (const auto peeked = totem::peek_type(bytes); peeked && !packet.ignorable) {
        type = *peeked;
    }
    frame_trace_.received(where(), {type, bytes, riders}, node, configuration_);
    if (!world_.options.host.judges_frames) {
        step(now_, totem::Input{std::move(input)});
        return;
    }
    const FrameRule rule = rule_now(packet, bytes);
    const bool frequent = ordinary(rule, bytes);
    const std::uint64_t whole = frequent ? 0 : machine_->state_hash();
    const std::uint64_t part = protected_hash(rule.reach, *snapshot_);
    const std::uint64_t moves = moves_;
    const totem::State state = node.state();
    const std::uint64_t refused = node.stats().rx_msg_dropped;
    const std::uint64_t seen = frames_seen(node);
    step(now_, totem::Input{std::move(input)});
    if (!alive()) {
        return;
    }
    // The link layer passes up nothing from a peer without two-way contact.
    const bool admitted = networks_ == nullptr || frames_seen(node) != seen;
    if (rule.moves && moves_ == moves && admitted) {
        world_.recorder.report(
            {"frames", rule.property, std::string(rule.why) + " was ignored", where()});
    }
    const bool must_ignore = rule.reach == Reach::kNothing;
    const bool turned_away = node.stats().rx_msg_dropped != refused;
    if (type) {
        const bool taken = rule.reach == Reach::kAnything && !turned_away && admitted;
        world_.recorder.fate(state, static_cast<std::size_t>(*type),
                             fate_of(moves_ != moves, taken));
    }
    if (must_ignore || (!frequent && turned_away)) {
        world_.recorder.publish(Ignorable{where(), must_ignore ? rule.property : "M15",
                                          must_ignore ? rule.why : "refused frame", whole,
                                          machine_->state_hash()});
    } else if (rule.reach != Reach::kAnything) {
        world_.recorder.publish(Ignorable{where(), rule.property, rule.why, part,
                                          protected_hash(rule.reach, *snapshot_)});
    }
}

void SimNode::send(const totem::Datagram& datagram) {
    if (!effect_happens()) {
        return;
    }
    const auto type = totem::peek_type(start_of(datagram));
    if (!type && !totem::link::peek_link_type(start_of(datagram))) {
        world_.recorder.report({"frames", "X1", "a frame without a valid header left", where()});
        return;
    }
    const totem::FrameType kind = type ? *type : kLinkFrame;
    const std::size_t bytes =
        datagram.head_size + datagram.body.size() + (port_ != nullptr ? SealedPort::overhead() : 0);
    const DatagramSent event = describe(where(), kind, datagram, pool_);
    if ((!type || kind == totem::FrameType::kData || event.riders != 0) &&
        bytes > world_.options.ring.frame_data_max + 2 * totem::kDataHeaderBytes) {
        world_.recorder.report(
            {"frames", "X1", totem::text("{} bytes do not fit into netmtu", bytes), where()});
    }
    if (networks_ == nullptr) {
        frame_trace_.sent(where(), datagram, world_.options.ring);
    } else {
        publish_unrouted(datagrams_sent_++);
        world_.recorder.tell_checkers(event);
    }
    put_on_wire(kind, datagram);
}

void SimNode::publish_unrouted(std::size_t place) {
    if (!effects_.unrouted || dying_) {
        return;
    }
    const auto& unrouted = *effects_.unrouted;
    while (unrouted_published_ < unrouted.size() && unrouted[unrouted_published_].first <= place) {
        frame_trace_.sent(where(), unrouted[unrouted_published_++].datagram, world_.options.ring);
    }
}

}  // namespace sim
