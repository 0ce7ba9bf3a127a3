#include "totem/link/prober.h"

#include <algorithm>
#include <utility>

namespace totem::link {

namespace {

Datagram datagram_of(LinkId link, NodeId to, FrameRef frame) {
    return {.link = link, .to = to, .body = std::move(frame)};
}

}  // namespace

// On several networks, jitter raises false alarms all the time. They must leave enough to report a
// real fault at once.
void Prober::suspect(Instant now, bool ask_peers) {
    if (slow_ || (settings_->config.redundant() && !budget_.has_spare(now))) {
        return;
    }
    suspected_ = true;
    ask_peers_ = ask_peers_ || ask_peers;
}

// A heartbeat that comes alone wakes the daemon. Paced ones arrive in one batch.
// Nodes follow only a lower one, so they cannot keep triggering each other.
//
// Paced heartbeats cross on the wire, so their echoes are as old as they can be. At the first late
// echo, a node therefore moves to a phase of its own.
void Prober::choose_pacer(std::span<const Peer> peers) {
    const Config& config = settings_->config;
    if (!config.knet) {
        return;
    }
    const bool late = std::ranges::any_of(
        table_->contacts(), [](const Contact& contact) { return contact.late.any(); });
    if (late && pacer_ != kNoNode && last_round_) {
        // Steps of the golden ratio spread any number of nodes evenly.
        *last_round_ -= settings_->timing.interval * (raw(config.self) * 55 % 89) / 89;
    }
    const auto lowest = std::ranges::find(peers, false, &Peer::silent);
    const bool paces = !late && lowest != peers.end();
    pacer_ = paces ? std::min(config.self, lowest->node()) : kNoNode;
}

void Prober::on_round_of(Instant now, NodeId peer) {
    if (peer == pacer_ && last_round_ && now - *last_round_ >= settings_->timing.interval / 2) {
        paced_ = true;
    }
}

// No round is ever put off. Instead the pacer runs a little fast, and so overtakes the others.
Duration Prober::interval() const {
    const Duration usual = sparing_ ? settings_->timing.unit : settings_->timing.interval;
    return pacer_ == settings_->config.self ? usual * 63 / 64 : usual;
}

Instant Prober::next_round(bool fast) const {
    if (!last_round_) {
        return {};
    }
    const Instant earliest = *last_round_ + settings_->timing.fast;
    const Instant regular = paced_ ? earliest : *last_round_ + interval();
    const bool early = (fast && !slow_) || suspected_;
    const Instant allowed = verdict_due_ ? earliest : budget_.available_at();
    return early ? std::min(std::max(earliest, allowed), regular) : regular;
}

Origin Prober::origin(std::uint64_t round) const {
    return {settings_->config.self, settings_->config.incarnation, round};
}

void Prober::begin_round(Instant now, std::vector<Datagram>& out) {
    const Timing& timing = settings_->timing;
    if ((suspected_ || now < next_round(false)) && !budget_.take(now)) {
        suspected_ = ask_peers_ = false;
    }
    const Duration between_probes =
        std::exchange(suspected_, false) ? timing.fast * 5 : timing.interval * kIntervalsPerProbe;
    with_probes_ = !last_probes_ || now - *last_probes_ >= between_probes;
    last_probes_ = with_probes_ ? now : last_probes_;
    urgent_ = std::exchange(ask_peers_, false);
    paced_ = false;
    last_round_ = now;
    ++round_;
    const Config& config = settings_->config;
    for (const Network& network : config.networks) {
        if (network.up && config.multicast) {
            out.push_back(datagram_of(network.id, kNoNode,
                                      config.redundant()
                                          ? encode(*pool_, Beacon{origin(round_)})
                                          : encode(*pool_, PlainBeacon{config.self, round_})));
        }
    }
}

void Prober::send_round(Instant now, Peer& peer, std::vector<Datagram>& out) {
    send_heartbeats(now, peer, true, out);
}

void Prober::send_reports(Instant now, Peer& peer, std::vector<Datagram>& out) {
    send_heartbeats(now, peer, false, out);
}

void Prober::send_news(Instant now, Peer& peer, std::vector<Datagram>& out) {
    if (budget_.take(now, table_->contacts().size() - 1) || peer.awaits_verdict()) {
        send_reports(now, peer, out);
    }
}

// Also on an interface that is down: a route may lead over another one.
void Prober::send_heartbeats(Instant now, Peer& peer, bool in_round, std::vector<Datagram>& out) {
    ++sequence_;
    const std::span<const Network> networks = peer.networks();
    for (std::size_t network = 0; network < networks.size(); ++network) {
        Heartbeat heartbeat = peer.heartbeat(now, network);
        heartbeat.origin = origin(in_round ? round_ : 0);
        heartbeat.sequence = sequence_;
        heartbeat.urgent = in_round && urgent_;
        heartbeat.beacons = settings_->config.multicast;
        heartbeat.contact = table_->report(now, peer.node());
        heartbeat.lease = leases_->report(now, peer.node());
        if (in_round && peer.reachable() && !peer.by_pings()) {
            heartbeat.probe = send_probes(peer, network, out);
        }
        const LinkId link = peer.by_pings() ? kLinkByPings : networks[network].id;
        out.push_back(datagram_of(link, peer.node(), encode(*pool_, heartbeat)));
    }
}

// The announced probe tests the size in use, or the one that the peer's search wants. On a path
// with a limit, a full-size probe also goes along unannounced: its arrival lifts the limit.
ProbeSize Prober::send_probes(const Peer& peer, std::size_t network, std::vector<Datagram>& out) {
    const Config& config = settings_->config;
    const std::size_t own_max = config.networks[network].probe_max;
    const std::size_t most = std::min(config.frame_max, own_max != 0 ? own_max : UINT16_MAX);
    const auto send = [&](std::size_t bytes) {
        const ProbeSize size{static_cast<std::uint16_t>(std::clamp(bytes, kProbeBytesMin, most)),
                             bytes >= most};
        out.push_back(datagram_of(config.networks[network].id, peer.node(),
                                  encode(*pool_, Probe{origin(round_), size})));
        return size;
    };
    const Report& report = peer.outbound(network);
    if (report.wanted_probe != 0) {
        return send(report.wanted_probe);
    }
    if (!with_probes_) {
        return {};
    }
    const ProbeSize full = send(most);
    return report.frame_limit != 0 ? send(report.frame_limit) : full;
}

}  // namespace totem::link
