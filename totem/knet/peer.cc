#include "totem/knet/peer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "totem/core/byte_io.h"
#include "totem/core/check.h"

namespace totem::knet {

namespace {

// Between two pings that the peer's own pings provoke.
constexpr std::chrono::milliseconds kPingBackEvery{200};

// Of the incarnation in a stamp. libknet has nanoseconds in that place, which never set it.
constexpr std::uint64_t kOursBit = std::uint64_t{1} << 63U;

// True: the ping is from an incarnation that another one has replaced, so both run.
bool note_incarnation(Link& link, const Ping& ping) {
    std::uint64_t incarnation = ByteReader(std::span(ping.stamp).last(8)).u64();
    incarnation = (incarnation & kOursBit) != 0 ? incarnation : 0;
    if (incarnation == link.incarnation) {
        return false;
    }
    const bool returns = incarnation != 0 && incarnation == link.incarnation_before;
    link.incarnation_before = std::exchange(link.incarnation, incarnation);
    return returns;
}

void count(Traffic& traffic, std::size_t bytes) {
    ++traffic.packets;
    traffic.bytes += bytes;
}

}  // namespace

void Peer::reconfigure(Effects& out) {
    const Config& config = shared_->config;
    const std::vector<Link> before = std::exchange(links_, {});
    for (const LinkConfig& wanted : config.links) {
        const auto old = std::ranges::find(before, wanted.id, &Link::id);
        Link& link = links_.emplace_back(old != before.end() ? *old : Link{});
        link.id = wanted.id;
        link.search.cancel();
        link.next_search = {};
        if (config.mtu != 0) {
            set_mtu(links_.size() - 1, std::max(config.mtu, kMtuMin), out);
        }
    }
    if (!before.empty()) {
        report_links(out);
    }
}

void Peer::send(std::size_t index, Packet packet, Traffic& traffic, Effects& out) const {
    count(traffic, packet.size());
    out.sends.push_back({links_[index].id, node_, out.packets.size(), 1, std::nullopt});
    out.packets.push_back(std::move(packet));
}

// ---- pings --------------------------------------------------------------------------------------

// The number 0 makes libknet forget the frames of this node's last run.
void Peer::ping(Instant now, std::size_t index, bool timed, Effects& out) {
    Link& link = links_[index];
    Ping ping{.link = link.id, .timed = timed};
    ping.number = timed && !knows_of_start_ ? std::uint16_t{0} : shared_->number;
    ByteWriter stamp(ping.stamp);
    stamp.u64(static_cast<std::uint64_t>(now.time_since_epoch().count()));
    stamp.u64(shared_->config.incarnation | kOursBit);
    link.pings.on_sent(now);
    send(index, encode({shared_->config.self, ping}), link.counters.sent.ping, out);
}

void Peer::on_ping(Instant now, std::size_t index, const Ping& ping, Effects& out) {
    if (ping.answer) {
        on_pong(now, index, ping, out);
        return;
    }
    Link& link = links_[index];
    count(link.counters.received.ping, kPingBytes);
    if (note_incarnation(link, ping)) {
        out.events.push_back({Event::Kind::kTwoSenders, node_, link.id});
    }
    if (!ping.timed) {
        inbound_.advance(link.id, ping.number);
    } else if (!std::exchange(starting_, ping.number == 0) && starting_) {
        inbound_.forget();
        for (Link& each : links_) {
            each.pings.hurry();
        }
    }
    Ping pong = ping;
    pong.answer = true;
    send(index, encode({shared_->config.self, pong}), link.counters.sent.pong, out);
    if (!link.pings.answers() && now - link.pings.sent_at().value_or(Instant{}) >= kPingBackEvery) {
        this->ping(now, index, true, out);
    }
}

void Peer::on_pong(Instant now, std::size_t index, const Ping& pong, Effects& out) {
    Link& link = links_[index];
    count(link.counters.received.pong, kPingBytes);
    const Instant sent{Duration{static_cast<Duration::rep>(ByteReader(pong.stamp).u64())}};
    const bool was_connected = link.pings.connected();
    link.pings.on_answer(now, sent, shared_->config.links[index]);
    if (link.pings.answered_at() != now || !link.pings.answers()) {
        return;
    }
    knows_of_start_ = knows_of_start_ || pong.number == 0;
    const Duration latency = link.pings.latency();
    link.counters.latency_min = std::min(link.counters.latency_min.value_or(latency), latency);
    link.counters.latency_max = std::max(link.counters.latency_max, latency);
    if (!link.pings.connected()) {
        if (link.pings.hurries() && link.pings.sent_at() == sent) {
            ping(now, index, true, out);
        }
        return;
    }
    if (!was_connected) {
        ++link.counters.ups;
        link.next_search = {};
        out.events.push_back({Event::Kind::kLinkUp, node_, link.id});
        report_links(out);
    }
    if (link.search.trying() != 0 && sent >= link.probed_at) {
        link.search.on_lost();
        continue_search(now, index, out);
    } else if (link.search.trying() == 0 && shared_->config.mtu == 0 && now >= link.next_search) {
        link.search.begin(shared_->host->route_mtu(node_, link.id));
        continue_search(now, index, out);
    }
}

void Peer::expire(Instant now, Effects& out) {
    for (std::size_t index = 0; index < links_.size(); ++index) {
        Link& link = links_[index];
        const auto deadline = link.pings.deadline(shared_->config.links[index]);
        if (!deadline || now < *deadline) {
            continue;
        }
        const bool was_connected = link.pings.connected();
        link.pings.on_timeout();
        link.search.cancel();
        if (was_connected) {
            ++link.counters.downs;
            out.events.push_back({Event::Kind::kLinkDown, node_, link.id});
            report_links(out);
        }
    }
}

std::optional<Instant> Peer::deadline() const {
    std::optional<Instant> next;
    for (std::size_t index = 0; index < links_.size(); ++index) {
        next = earlier(next, links_[index].pings.deadline(shared_->config.links[index]));
    }
    return next;
}

// ---- the MTU ------------------------------------------------------------------------------------

void Peer::on_probe(Instant now, std::size_t index, const Probe& probe, Effects& out) {
    Link& link = links_[index];
    if (!probe.answer) {
        send(index, encode({shared_->config.self, Probe{true, probe.link, probe.mtu}}),
             link.counters.sent.probe, out);
    } else if (link.search.trying() != 0 && probe.mtu == link.search.trying()) {
        link.search.on_passed();
        continue_search(now, index, out);
    }
}

void Peer::continue_search(Instant now, std::size_t index, Effects& out) {
    const Config& config = shared_->config;
    Link& link = links_[index];
    if (const std::uint32_t mtu = link.search.trying(); mtu != 0) {
        FrameRef padding = shared_->pool->allocate(
            config.links[index].capacity(mtu, config.protection) - kProbeHeadBytes);
        std::ranges::fill(padding.writable(), std::byte{0});
        const Probe probe{false, link.id, static_cast<std::uint16_t>(mtu)};
        send(index, encode({config.self, probe}, std::move(padding)), link.counters.sent.probe,
             out);
        link.probed_at = now;
        ping(now, index, true, out);
        return;
    }
    const std::uint32_t found = link.search.result();
    if (found != link.mtu && found < link.search.ceiling()) {
        out.events.push_back(
            {Event::Kind::kBlackHole, node_, link.id, found, link.search.ceiling()});
    }
    set_mtu(index, found, out);
    link.next_search = now + config.mtu_interval;
}

std::size_t Peer::payload(std::size_t index, std::uint32_t mtu) const {
    const Config& config = shared_->config;
    const LinkConfig& link = config.links[index];
    const std::uint32_t least = link.ipv6 ? kMtuAssumed : kMtuMin;
    return link.capacity(mtu != 0 ? mtu : least, config.protection) - kPingBytes;
}

void Peer::set_mtu(std::size_t index, std::uint32_t mtu, Effects& out) {
    const std::uint32_t before = std::exchange(links_[index].mtu, mtu);
    if (before != mtu) {
        out.events.push_back({Event::Kind::kLinkMtu, node_, links_[index].id, payload(index, mtu),
                              payload(index, before)});
    }
}

// ---- frames -------------------------------------------------------------------------------------

FrameRef Peer::on_data(Instant now, std::size_t index, const Data& data, FrameRef payload) {
    const Link& link = links_[index];
    if (std::exchange(heard_on_, link.id) != link.id) {
        heard_on_since_ = now;
    }
    return inbound_.add(now, link.id, data, std::move(payload), *shared_->pool);
}

std::size_t Peer::best_of(LinkSet set) const {
    TOTEM_CHECK(set.any());
    const std::vector<LinkConfig>& links = shared_->config.links;
    std::optional<std::size_t> best;
    for (std::size_t index = 0; index < links.size(); ++index) {
        if (set[index] && (!best || links[index].priority > links[*best].priority)) {
            best = index;
        }
    }
    return best.value_or(0);
}

LinkSet Peer::choose() {
    LinkSet up;
    LinkSet answering;
    std::size_t heard_on = 0;
    for (std::size_t index = 0; index < links_.size(); ++index) {
        const Link& link = links_[index];
        up[index] = link.interface_up && link.pings.connected();
        answering[index] = link.interface_up && link.pings.answers();
        heard_on = link.id == heard_on_ ? index : heard_on;
    }
    const LinkSet usable = up.any() ? up : answering;
    if (usable.none() || shared_->config.mode == LinkMode::kActive) {
        return usable;
    }
    if (shared_->config.mode == LinkMode::kRoundRobin) {
        do {
            turn_ = (turn_ + 1) % links_.size();
        } while (!usable[turn_]);
        return LinkSet{1U << turn_};
    }
    // The peer may find a dead link sooner. Its choice holds until the better link answers again.
    const std::size_t best = best_of(usable);
    const bool follows = usable[heard_on] && links_[best].pings.answered_at() < heard_on_since_;
    return LinkSet{1U << (follows ? heard_on : best)};
}

void Peer::report_links(Effects& out) const {
    LinkSet up;
    for (std::size_t index = 0; index < links_.size(); ++index) {
        up[index] = links_[index].pings.connected();
    }
    const LinkId best = up.any() ? links_[best_of(up)].id : LinkId{};
    out.events.push_back({Event::Kind::kLinksChanged, node_, best, up.count()});
}

}  // namespace totem::knet
