#include "totemd/report/knet_paths.h"

#include <algorithm>
#include <utility>

namespace totem::daemon {

namespace {

std::uint64_t knet_count(const net::KnetLinkStatus& knet, std::string_view name) {
    const auto found = std::ranges::find(knet.counters, name, &net::KnetCounter::name);
    return found == knet.counters.end() ? 0 : found->value;
}

// The heartbeats' loss belongs to the links that lose pings. Pings show no direction, so each gets
// half of theirs.
link::PathStatus with_ping_loss(link::PathStatus path, std::size_t percent, std::size_t worst) {
    const bool blameless = 2 * percent < worst;
    if (!blameless && percent <= std::size_t{path.in.loss_percent} + path.out.loss_percent) {
        return path;
    }
    for (link::DirectionStatus* direction : {&path.in, &path.out}) {
        const auto half = static_cast<std::uint8_t>(percent / 2);
        direction->loss_percent = blameless ? half : std::max(half, direction->loss_percent);
        if (blameless && direction->fault == link::Fault::kLossy) {
            direction->fault = link::Fault::kNone;
        }
    }
    if (path.in.fault == link::Fault::kNone && path.out.fault == link::Fault::kNone) {
        path.state = link::PathState::kUp;
    }
    return path;
}

// libknet knows only whether a link works in both directions.
link::PathStatus with_knet_state(link::PathStatus path, bool connected, link::Fault down) {
    if (!connected) {
        path.state = link::PathState::kDown;
        path.in.fault = path.out.fault = down;
    } else if (path.state == link::PathState::kUnknown) {
        path.state = link::PathState::kUp;
    }
    return path;
}

}  // namespace

void KnetPaths::sample(Instant at, const net::KnetTransport& transport) {
    if (at - sampled_ < std::chrono::seconds(1)) {
        return;
    }
    sampled_ = at;
    const net::KnetSample* hosts = transport.sampler().previous();
    if (hosts == nullptr) {
        return;
    }
    auto before = std::exchange(losses_, {});
    for (const auto& [peer, status] : *hosts) {
        if (peer == self_ || !status.reachable) {
            continue;
        }
        for (const net::KnetLinkStatus& knet : status.links) {
            diagnosis::PingLoss& pings = losses_[{peer, knet.link}] = before[{peer, knet.link}];
            pings.on_sample({knet_count(knet, "tx_ping_packets"),
                             knet_count(knet, "rx_pong_packets"), knet.connected});
        }
    }
}

std::size_t KnetPaths::loss(NodeId peer, const net::KnetLinkStatus& knet) const {
    const auto found = losses_.find({peer, knet.link});
    return found == losses_.end() ? 0 : found->second.percent();
}

std::vector<link::PathStatus> KnetPaths::paths(
    const net::KnetSample& hosts, const std::vector<link::PathStatus>& measured) const {
    std::vector<link::PathStatus> all;
    for (const auto& [peer, status] : hosts) {
        if (peer == self_) {
            continue;
        }
        std::size_t worst = 0;
        for (const net::KnetLinkStatus& knet : status.links) {
            worst = std::max<std::size_t>(
                worst, knet.connected || !status.reachable ? loss(peer, knet) : 100);
        }
        const auto found = std::ranges::find(measured, peer, &link::PathStatus::peer);
        link::PathStatus path = found == measured.end() ? link::PathStatus{} : *found;
        path.peer = peer;
        const link::Fault down = status.reachable ? link::Fault::kDead : link::Fault::kPeerSilent;
        for (const net::KnetLinkStatus& knet : status.links) {
            path.link = knet.link;
            all.push_back(with_knet_state(with_ping_loss(path, loss(peer, knet), worst),
                                          knet.connected, down));
        }
    }
    return all;
}

}  // namespace totem::daemon
