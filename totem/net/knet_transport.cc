#include "totem/net/knet_transport.h"

#include <algorithm>
#include <string>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "totem/core/check.h"
#include "totem/core/text.h"
#include "totem/net/udp_socket.h"

namespace totem::net {

namespace {

using Clock = std::chrono::steady_clock;

// During a change of the key beside corosync, packets are refused for a moment.
constexpr std::chrono::seconds kRefusedForLong{1};

Instant to_instant(Clock::time_point time) { return Instant(time.time_since_epoch()); }

// Compares three bytes with those that a plain packet of that node would have.
bool looks_plain(std::span<const std::byte> datagram, NodeId node) {
    const knet::Packet plain = knet::encode({node, knet::Ping{}});
    return datagram.size() > 3 && datagram[0] == plain.head[0] && datagram[2] == plain.head[2] &&
           datagram[3] == plain.head[3];
}

}  // namespace

void KnetWork::count(std::size_t plain, std::size_t result, Clock::time_point began) {
    const auto took = static_cast<std::uint64_t>(Duration(Clock::now() - began).count());
    ++packets;
    plain_bytes += plain;
    result_bytes += result;
    nanoseconds += took;
    shortest = std::min(shortest, took);
    longest = std::max(longest, took);
}

struct KnetTransport::Timer {
    explicit Timer(boost::asio::io_context& io) : timer(io) {}

    boost::asio::steady_timer timer;
    std::optional<Instant> armed;
};

KnetTransport::KnetTransport(boost::asio::io_context& io, Networks& networks, FramePool& pool,
                             Log log)
    : networks_(&networks),
      pool_(&pool),
      log_(std::move(log)),
      compression_(pool),
      timer_(std::make_shared<Timer>(io)) {}

KnetTransport::~KnetTransport() { close(); }

void KnetTransport::use_keys(std::shared_ptr<KnetCipher> sends, std::shared_ptr<KnetCipher> also) {
    flush();
    sends_ = std::move(sends);
    also_ = std::move(also);
    if (port_ && port_->config().protection != sends_->protection()) {
        knet::Config config = port_->config();
        config.protection = sends_->protection();
        port_->reconfigure(config, effects_);
        flush();
    }
}

Result<void, LinkError> KnetTransport::configure(Settings settings, LinkListener& listener) {
    TOTEM_CHECK(sends_ != nullptr);
    flush();
    for (LinkConfig& link : settings.links) {
        link.framing = this;
    }
    if (auto done = networks_->configure(settings.links, listener); !done) {
        return done;
    }
    listener_ = &listener;
    unsent_when_cleared_.clear();
    knet::Config& config = settings.core;
    config.protection = sends_->protection();
    const int level = compression_.use(config.compression, settings.compression_level);
    if (level != settings.compression_level) {
        log_({KnetLogLine::Level::kWarning, false,
              totem::text("compress: knet_compression_level {} compresses nothing with this model, "
                          "so its default {} is used",
                          settings.compression_level, level)});
    }
    if (port_) {
        config.incarnation = port_->config().incarnation;
        port_->reconfigure(config, effects_);
    } else {
        system_random().fill(std::as_writable_bytes(std::span(&config.incarnation, 1)));
        port_.emplace(config, *pool_, static_cast<knet::Host&>(*this));
    }
    for (const LinkConfig& link : settings.links) {
        port_->on_interface({link.link, networks_->find(link.link)->up()});
    }
    port_->wake(to_instant(Clock::now()), effects_);  // the first pings precede the first frame
    flush();
    return {};
}

void KnetTransport::on_interface(const LinkChange& change) {
    if (port_) {
        port_->on_interface(change);
    }
}

void KnetTransport::close() {
    if (std::exchange(listener_, nullptr) != nullptr) {
        effects_.clear();
        networks_->close();
    }
}

std::uint64_t KnetTransport::unsent(NodeId peer, LinkId link) const {
    const UdpLink* network = networks_->find(link);
    const auto to =
        network != nullptr ? network->destination(peer) : std::span<const Destination>();
    const auto cleared = unsent_when_cleared_.find({peer, link});
    return (to.empty() ? 0 : to.front().unsent) -
           (cleared != unsent_when_cleared_.end() ? cleared->second : 0);
}

void KnetTransport::clear_counters() {
    if (!port_) {
        return;
    }
    counters_ = {};
    port_->clear_counters();
    for (const knet::Peer& peer : port_->peers()) {
        for (const knet::Link& link : peer.links()) {
            const std::uint64_t since = unsent(peer.node(), link.id);
            unsent_when_cleared_[{peer.node(), link.id}] += since;
        }
    }
}

// ---- sending ------------------------------------------------------------------------------------

void KnetTransport::queue(const Datagram& datagram) {
    if (listener_ != nullptr && port_) {
        networks_->note_frame(datagram);
        port_->send(to_instant(Clock::now()), datagram, effects_);
    }
}

void KnetTransport::queue_packets() {
    // A packet for several nodes is protected only once.
    const auto protect = [this](const knet::Packet& plain, FrameRef& packet) {
        if (!packet.empty()) {
            return;
        }
        const auto began = Clock::now();
        packet = sends_->protect(plain.header(), plain.body.bytes(), *pool_);
        if (!sends_->is_clear()) {
            counters_.encrypted.count(plain.size(), packet.size(), began);
        }
    };
    protected_.resize(effects_.packets.size());
    for (const knet::Send& send : effects_.sends) {
        for (std::size_t i = send.first; i < send.first + send.count; ++i) {
            protect(effects_.packets[i], protected_[i]);
            networks_->queue_packet({.link = send.link, .to = send.to, .body = protected_[i]},
                                    send.carries);
        }
    }
    protected_.clear();
}

void KnetTransport::flush() {
    if (listener_ == nullptr) {
        return;
    }
    queue_packets();
    networks_->flush();
    const std::vector<knet::Event> events = std::move(effects_.events);
    effects_.clear();
    arm_timer();
    for (const knet::Event& event : events) {
        report(event);
    }
}

void KnetTransport::send_to(LinkId link, const IpAddress& address,
                            std::span<const std::byte> datagram) {
    if (listener_ == nullptr || !port_) {
        return;
    }
    for (const knet::Packet& plain :
         port_->pack(to_instant(Clock::now()), pool_->copy(datagram), effects_)) {
        networks_->send_to(link, address,
                           sends_->protect(plain.header(), plain.body.bytes(), *pool_).bytes());
    }
    flush();
}

// The deadline mostly moves later. Then the timer is left alone, and fires too early.
void KnetTransport::arm_timer() {
    if (!port_ || (timer_->armed && *timer_->armed <= port_->deadline())) {
        return;
    }
    timer_->armed = port_->deadline();
    timer_->timer.expires_at(Clock::time_point(port_->deadline().time_since_epoch()));
    timer_->timer.async_wait([this, alive = std::weak_ptr(timer_)](const auto& error) {
        if (!error && !alive.expired() && listener_ != nullptr && port_) {
            timer_->armed.reset();
            port_->wake(to_instant(Clock::now()), effects_);
            flush();
        }
    });
}

void KnetTransport::report(const knet::Event& event) {
    if (listener_ == nullptr || !port_) {
        return;
    }
    log_(knet_line(event, port_->config()));
    const Instant now = to_instant(Clock::now());
    if (event.kind == knet::Event::Kind::kTwoSenders && now >= next_duplicate_report_[event.peer]) {
        next_duplicate_report_[event.peer] = now + UdpLink::kStrangerInterval;
        listener_->on_seal_event(event.link, {SealEvent::Kind::kDuplicateId, event.peer});
    }
}

// ---- receiving ----------------------------------------------------------------------------------

// While encryption is switched on or off, clear text is accepted too. It is tried last.
FrameRef KnetTransport::authenticate(std::span<const std::byte> datagram) {
    const auto began = Clock::now();
    bool accepts_clear = false;
    for (KnetCipher* cipher : {sends_.get(), also_.get()}) {
        if (cipher == nullptr || cipher->is_clear()) {
            accepts_clear = accepts_clear || cipher != nullptr;
        } else if (FrameRef plain = cipher->open(datagram, *pool_); !plain.empty()) {
            counters_.decrypted.count(plain.size(), datagram.size(), began);
            return plain;
        }
    }
    return accepts_clear && !datagram.empty() ? pool_->copy(datagram) : FrameRef{};
}

Framing::Opened KnetTransport::open(const Source& source, std::span<const std::byte> datagram) {
    TOTEM_CHECK(port_.has_value());
    knet::Port::Arrival arrival = port_->receive(to_instant(Clock::now()), source.link, source.node,
                                                 authenticate(datagram), effects_);
    if (arrival.sender == kNoNode) {
        refuse(source, datagram);
    } else if (const auto found = refusals_.find(source.node); found != refusals_.end()) {
        found->second.since.reset();
    }
    return {arrival.sender, std::move(arrival.frame)};
}

void KnetTransport::refuse(const Source& source, std::span<const std::byte> datagram) {
    log_({KnetLogLine::Level::kError, true,
          totem::text("{}{}:{} (size {})!",
                      sends_->is_clear() ? "rx: Packet rejected from "
                                         : "rx: Unable to decrypt packet from ",
                      source.address.without_scope().to_string(), source.port, datagram.size())});
    // A frame of udp or udpu says nothing about keys.
    if (source.node == kNoNode || Claim::of(datagram).kind != Claim::Kind::kNone ||
        PacketSeal::claimed_sender(datagram) == source.node) {
        return;
    }
    const Instant now = to_instant(Clock::now());
    Refusals& refusals = refusals_[source.node];
    refusals.since = refusals.since.value_or(now);
    if (now - *refusals.since >= kRefusedForLong && now >= refusals.next_report) {
        refusals.next_report = now + UdpLink::kStrangerInterval;
        // A sealed frame comes from a node that runs udp or udpu, whatever its key.
        const bool plain = looks_plain(datagram, source.node) ||
                           PacketSeal::claimed_sender(datagram) == source.node;
        listener_->on_seal_event(
            source.link,
            {plain ? SealEvent::Kind::kNotSealed : SealEvent::Kind::kOtherKey, source.node});
    }
}

// ---- what the core asks -------------------------------------------------------------------------

std::uint32_t KnetTransport::route_mtu(NodeId peer, LinkId link) {
    const UdpLink* network = networks_->find(link);
    TOTEM_CHECK(network != nullptr && port_ && !network->destination(peer).empty());
    const IpAddress local = network->address_of(port_->config().self).value_or(IpAddress{});
    // Without an answer from the kernel, the search starts at the largest packet of Ethernet.
    return net::route_mtu(local, network->destination(peer).front().address).value_or(1500);
}

FrameRef KnetTransport::compress(std::span<const std::byte> frame) {
    const auto began = Clock::now();
    FrameRef smaller = compression_.compress(frame);
    if (smaller.empty()) {
        ++counters_.uncompressed;
    } else {
        counters_.compressed.count(frame.size(), smaller.size(), began);
    }
    return smaller;
}

FrameRef KnetTransport::decompress(std::uint8_t model, std::span<const std::byte> frame) {
    const auto began = Clock::now();
    FrameRef whole = compression_.decompress(model, frame);
    if (!whole.empty()) {
        counters_.decompressed.count(whole.size(), frame.size(), began);
    }
    return whole;
}

}  // namespace totem::net
