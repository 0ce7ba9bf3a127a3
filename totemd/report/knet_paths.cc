#include "totemd/report/knet_paths.h"

#include <algorithm>
#include <chrono>

namespace totem::daemon {

namespace {

bool any_link_up(const knet::Peer& peer) {
    return std::ranges::any_of(peer.links(),
                               [](const knet::Link& link) { return link.pings.connected(); });
}

// knet fits its fragments to a small MTU, so no heartbeat shows it. 0: the route's MTU passes.
std::uint32_t reduced_mtu(const knet::Port& port, const knet::Link& link) {
    const knet::Config& config = port.config();
    const auto settings = std::ranges::find(config.links, link.id, &knet::LinkConfig::id);
    const std::uint32_t found = link.search.result();
    if (config.mtu != 0 || found == 0 || found >= link.search.ceiling()) {
        return 0;
    }
    // A cipher rounds the probe down to whole blocks.
    return static_cast<std::uint32_t>(settings->capacity(found, config.protection) +
                                      settings->overhead(config.protection));
}

}  // namespace

void KnetPaths::sample(Instant at, const knet::Port& port) {
    if (at - sampled_ < std::chrono::seconds(1)) {
        return;
    }
    sampled_ = at;
    auto before = std::exchange(losses_, {});
    for (const knet::Peer& peer : port.peers()) {
        for (const knet::Link& link :
             peer.links().first(any_link_up(peer) ? peer.links().size() : 0)) {
            const std::pair path{peer.node(), link.id};
            (losses_[path] = before[path])
                .on_sample({link.counters.sent.ping.packets, link.counters.received.pong.packets,
                            link.pings.connected()});
        }
    }
}

// Pings show no direction, so each gets half of their loss.
void KnetPaths::complete(const knet::Port& port, std::vector<link::PathStatus>& paths) const {
    for (link::PathStatus& path : paths) {
        const auto peer = std::ranges::find(port.peers(), path.peer, &knet::Peer::node);
        if (peer == port.peers().end()) {
            continue;
        }
        const auto found = std::ranges::find(peer->links(), path.link, &knet::Link::id);
        const bool connected = found != peer->links().end() && found->pings.connected();
        if (connected && path.out.mtu == 0) {
            path.out.mtu = static_cast<decltype(path.out.mtu)>(reduced_mtu(port, *found));
        }
        if (path.state != link::PathState::kUnknown) {
            continue;
        }
        if (!connected) {
            path.state = link::PathState::kDown;
            path.in.fault = path.out.fault =
                any_link_up(*peer) ? link::Fault::kDead : link::Fault::kPeerSilent;
            continue;
        }
        path.state = link::PathState::kUp;
        const auto loss = losses_.find({path.peer, path.link});
        path.in.loss_percent = path.out.loss_percent =
            static_cast<std::uint8_t>(loss != losses_.end() ? loss->second.percent() / 2 : 0);
    }
}

}  // namespace totem::daemon
