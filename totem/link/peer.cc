#include "totem/link/peer.h"

#include <algorithm>
#include <utility>

namespace totem::link {

namespace {

std::uint64_t nanoseconds(Duration duration) {
    return static_cast<std::uint64_t>(duration.count());
}

// A fault that the peer reports, from this node's point of view.
Fault mirrored(Fault fault) {
    if (fault == Fault::kInterfaceDown) {
        return Fault::kPeerInterfaceDown;
    }
    return fault == Fault::kPeerInterfaceDown ? Fault::kInterfaceDown : fault;
}

PathState state_of(Fault fault) {
    switch (fault) {
        case Fault::kNone:
            return PathState::kUp;
        case Fault::kLossy:
        case Fault::kSlow:
        case Fault::kSmallMtu:
        case Fault::kNoMulticast:
            return PathState::kDegraded;
        default:
            return PathState::kDown;
    }
}

bool same_verdict(const PathStatus& a, const PathStatus& b) {
    return a.state == b.state && a.in.fault == b.in.fault && a.out.fault == b.out.fault &&
           a.in.mtu == b.in.mtu && a.out.mtu == b.out.mtu;
}

}  // namespace

Peer::Peer(Instant now, NodeId node, const Settings& settings, bool by_pings)
    : node_(node), settings_(&settings), by_pings_(by_pings) {
    reconfigure(now);
}

std::span<const Network> Peer::networks() const noexcept {
    static constexpr Network kAllLinks;
    return by_pings_ ? std::span(&kAllLinks, 1) : std::span(settings_->config.networks);
}

void Peer::reconfigure(Instant now) {
    std::vector<Path> paths;
    for (const Network& network : networks()) {
        const auto old = std::ranges::find(paths_, network.id, &Path::link);
        if (old != paths_.end()) {
            paths.push_back(*old);
            continue;
        }
        Path& path = paths.emplace_back();
        path.link = network.id;
        path.unicast.restart(newest_round_ + 1);
        path.multicast.restart(newest_round_ + 1);
        path.published.since = now;
    }
    // On one network, late and lost beacons were no fault. They must not become one now.
    const bool grows = paths_.size() == 1 && paths.size() > 1;
    for (Path& path : paths) {
        if (grows && path.multicast.fault() != Fault::kNone && !path.only_multicast_dead) {
            path.multicast = {};
            path.multicast.restart(newest_round_ + 1);
        }
    }
    paths_ = std::move(paths);
    open_.clear();
}

// ---- arrivals -----------------------------------------------------------------------------------

// Only a new round proves that the peer lives. So if a damaged frame has brought a wrong round or
// incarnation, the peer falls silent, and the next frame is believed whatever its numbers are.
bool Peer::on_origin(Instant now, const Origin& origin) {
    const bool restarted = origin.incarnation != incarnation_;
    if (origin.round == 0 || origin.incarnation == 0) {
        return !restarted && !silent_;
    }
    if (restarted && !silent_ && origin.incarnation == previous_incarnation_) {
        return false;
    }
    if (restarted) {
        previous_incarnation_ = std::exchange(incarnation_, origin.incarnation);
        forget_measurements();
    }
    if (std::exchange(silent_, false) || restarted) {
        newest_round_ = origin.round - 1;
        newest_sequence_ = 0;
        open_.clear();
        for (Path& path : paths_) {
            path.unicast.restart(origin.round);
            path.multicast.restart(origin.round);
            path.probe_round = 0;
            path.announced_probe = {};
        }
    }
    if (origin.round > newest_round_) {
        newest_round_ = origin.round;
        heard_at_ = now;
        Duration best = Duration::max();
        for (const Path& path : paths_) {
            best = std::min(best, path.round_trip.value_or(Duration::max()));
        }
        const Duration grace = kGrace + (best == Duration::max() ? Duration{} : best / 2);
        // Rounds that arrive together, as after a stall, are no separate evidence.
        const bool burst = !open_.empty() && now - open_.back().began < settings_->timing.fast / 2;
        if (!burst && open_.size() < PathMonitor::kWindow) {
            open_.push_back({origin.round, now, now + grace});
        }
    }
    return true;
}

void Peer::forget_measurements() {
    reported_ = false;
    for (Path& path : paths_) {
        Path fresh;
        fresh.link = path.link;
        fresh.published = path.published;
        path = fresh;
    }
}

bool Peer::on_heartbeat(Instant now, std::size_t network, const Heartbeat& heartbeat) {
    if (!on_origin(now, heartbeat.origin)) {
        return false;
    }
    Path& path = paths_[network];
    always_beacons_ = heartbeat.beacons;
    if (heartbeat.origin.round != 0) {
        path.unicast.on_arrival(now, heartbeat.origin.round);
        note_skew(now, heartbeat.origin.round);
    }
    // On a long line, the next probe is announced before a lost one is judged.
    if (heartbeat.probe.bytes != 0 && !path.awaits_probe()) {
        path.announced_probe = heartbeat.probe;
        path.announced_round = heartbeat.origin.round;
    }
    path.their_time = heartbeat.sent_at;
    path.their_time_at = now;
    if (heartbeat.peer_incarnation != settings_->config.incarnation) {
        return true;
    }
    const std::uint64_t age = nanoseconds(now.time_since_epoch()) - heartbeat.echo;
    if (heartbeat.echo != 0 && age <= nanoseconds(settings_->config.token)) {
        const Duration sample{static_cast<Duration::rep>(age)};
        path.round_trip = (path.round_trip.value_or(sample) * 7 + sample) / 8;
    }
    if (heartbeat.sequence > newest_sequence_) {
        newest_sequence_ = heartbeat.sequence;
        take_reports(heartbeat);
    }
    return true;
}

void Peer::take_reports(const Heartbeat& heartbeat) {
    reported_ = true;
    asks_to_hurry_ = heartbeat.hurry;
    for (Path& path : paths_) {
        const auto* report = std::ranges::find(heartbeat.reports, path.link, &Report::link);
        path.at_peer = report != heartbeat.reports.end();
        path.out = path.at_peer ? *report : Report{};
    }
}

void Peer::on_beacon(Instant now, std::size_t network, const Beacon& beacon) {
    if (beacon.origin.round != 0 && on_origin(now, beacon.origin)) {
        paths_[network].multicast.on_arrival(now, beacon.origin.round);
        note_skew(now, beacon.origin.round);
    }
}

// It names no incarnation, so it counts only beside the heartbeats of about the same round.
void Peer::on_beacon(Instant now, std::size_t network, const PlainBeacon& beacon) {
    constexpr std::uint64_t kAheadMax = 8;
    if (!silent_ && beacon.round <= newest_round_ + kAheadMax) {
        paths_[network].multicast.on_arrival(now, beacon.round);
    }
}

void Peer::on_probe(std::size_t network, const Probe& probe) {
    if (probe.origin.incarnation == incarnation_) {
        paths_[network].probe_round = probe.origin.round;
        paths_[network].size.on_arrived(probe.size);
    }
}

void Peer::note_skew(Instant now, std::uint64_t round) {
    if (const auto open = std::ranges::find(open_, round, &OpenRound::round); open != open_.end()) {
        skew_ = std::max(skew_, std::min(now, open->deadline) - open->began);
    }
}

void Peer::on_own_pause(Instant now) { heard_at_ = now; }

// ---- judging ------------------------------------------------------------------------------------

bool Peer::beacons() const noexcept {
    const auto shared = std::ranges::count(paths_, true, &Path::at_peer);
    return settings_->config.multicast && (shared > 1 || always_beacons_);
}

bool Peer::round_complete() const {
    const bool with_beacons = beacons();
    const std::uint64_t round = open_.front().round;
    return std::ranges::all_of(paths_, [&](const Path& path) {
        return path.unicast.has(round) && (!with_beacons || path.multicast.has(round)) &&
               !path.awaits_probe();
    });
}

void Peer::update(Instant now, bool timers, std::vector<PathChange>& changes) {
    while (!open_.empty() && (round_complete() || (timers && now >= open_.front().deadline))) {
        for (std::size_t network = 0; network < paths_.size(); ++network) {
            judge(now, network);
        }
        open_.pop_front();
        skew_ -= skew_ / 16;
    }
    silent_ = silent_ || (timers && now - heard_at_ >= settings_->timing.silence);
    for (std::size_t network = 0; network < paths_.size(); ++network) {
        publish(now, network, changes);
    }
}

void Peer::judge(Instant now, std::size_t network) {
    Path& path = paths_[network];
    const std::uint64_t round = open_.front().round;
    Fault cause = path.out.interface_up ? Fault::kNone : Fault::kPeerInterfaceDown;
    cause = networks()[network].up ? cause : Fault::kInterfaceDown;
    for (const auto& [monitor, expected] :
         {std::pair{&path.unicast, path.at_peer},
          std::pair{&path.multicast, path.at_peer && beacons()}}) {
        if (expected) {
            monitor->judge(now, round, settings_->timing, cause);
        } else {
            *monitor = {};
            monitor->restart(round + 1);
        }
    }
    // Unicast that is in doubt, or has only just recovered, shares its cause with multicast.
    const bool own_cause = !path.unicast.in_doubt() && !path.multicast.recovering();
    path.only_multicast_dead =
        path.multicast.fault() == Fault::kDead &&
        (path.unicast.fault() == Fault::kNone || path.unicast.recovering()) &&
        (own_cause || path.only_multicast_dead);
    if (path.announced_probe.bytes != 0 && path.announced_round <= round) {
        const ProbeSize probe = std::exchange(path.announced_probe, {});
        if (path.probe_round < path.announced_round) {
            path.size.on_missed(probe);
        }
    }
}

std::optional<Instant> Peer::deadline() const {
    std::optional<Instant> next;
    if (!silent_) {
        next = heard_at_ + settings_->timing.silence;
    }
    if (!open_.empty()) {
        next = earlier(next, open_.front().deadline);
    }
    for (const Path& path : paths_) {
        next = earlier(next, path.publish_at);
    }
    return next;
}

// ---- reporting to the peer ----------------------------------------------------------------------

Fault Peer::inbound_fault(const Path& path) const {
    if (path.unicast.fault() != Fault::kNone) {
        return path.unicast.fault();
    }
    if (path.only_multicast_dead) {
        return Fault::kNoMulticast;
    }
    // With one network, a beacon that is merely late has no faster network to be compared with.
    const Fault multicast = paths_.size() > 1 ? path.multicast.fault() : Fault::kNone;
    if (multicast != Fault::kNone && !path.unicast.in_doubt()) {
        return multicast;
    }
    return path.size.proven_limit() != 0 ? Fault::kSmallMtu : multicast;
}

Report Peer::report(std::size_t network) const {
    const Path& path = paths_[network];
    const bool up = networks()[network].up;
    const Rank by_size = path.size.limit() != 0 ? Rank::kFaulty : Rank::kGood;
    const Rank least = up ? by_size : Rank::kDead;
    // A peer that was heard before and still receives this has a one-way fault.
    const bool unheard = silent_ && incarnation_ != 0 && up;
    const Fault fault = unheard ? Fault::kDead : inbound_fault(path);
    return {.link = path.link,
            .interface_up = up,
            .rank = std::max(least, path.unicast.rank()),
            .multicast_rank = std::max(least, path.multicast.rank()),
            .fault = fault,
            .loss_percent = unheard ? std::uint8_t{100} : path.unicast.loss_percent(),
            .frame_limit = path.size.limit(),
            .wanted_probe = path.size.wanted(),
            .proven_limit = path.size.proven_limit()};
}

Heartbeat Peer::heartbeat(Instant now, std::size_t network) {
    Heartbeat heartbeat;
    heartbeat.peer_incarnation = incarnation_;
    heartbeat.hurry = !silent_ && (in_doubt() || overdue(now));
    heartbeat.sent_at = nanoseconds(now.time_since_epoch());
    const Path& path = paths_[network];
    if (path.their_time != 0 && now - path.their_time_at < settings_->timing.silence) {
        heartbeat.echo = path.their_time + nanoseconds(now - path.their_time_at);
    }
    for (std::size_t i = 0; i < paths_.size(); ++i) {
        paths_[i].told = report(i);
        heartbeat.reports.push_back(paths_[i].told);
    }
    return heartbeat;
}

bool Peer::has_news() const {
    if (silent_ || !open_.empty()) {
        return false;
    }
    for (std::size_t network = 0; network < paths_.size(); ++network) {
        Report news = report(network);
        // A report for each lost beacon would hide the loss of the only path from the contact
        // table.
        if (paths_.size() == 1 && news.fault == Fault::kLossy) {
            news.multicast_rank = paths_[network].told.multicast_rank;
        }
        news.loss_percent = paths_[network].told.loss_percent;
        if (!(news == paths_[network].told)) {
            return true;
        }
    }
    return false;
}

bool Peer::in_doubt() const {
    return std::ranges::any_of(paths_, [this](const Path& path) {
        return path.unicast.in_doubt() || (paths_.size() > 1 && path.multicast.in_doubt()) ||
               (path.size.wanted() != 0 && path.unicast.rank() <= Rank::kFaulty);
    });
}

// Fast rounds find the network that still works. With one network there is none to find.
bool Peer::overdue(Instant now) const {
    return paths_.size() > 1 && now - heard_at_ > settings_->timing.settle;
}

bool Peer::wants_fast_rounds(Instant now) const {
    return !silent_ && (asks_to_hurry_ || in_doubt() || overdue(now));
}

bool Peer::answers_slowly() const {
    return silent_ || std::ranges::all_of(std::span(paths_).first(networks().size()),
                                          [this](const Path& path) {
                                              return path.round_trip >= settings_->timing.interval;
                                          });
}

bool Peer::overloaded() const {
    const auto lossy = [](const Path& path) {
        return path.out.fault == Fault::kLossy || path.unicast.fault() == Fault::kLossy;
    };
    const auto loses = [](const Path& path) {
        return path.out.loss_percent != 0 || path.unicast.loss_percent() != 0;
    };
    return !silent_ && paths_.size() > 1 && std::ranges::any_of(paths_, lossy) &&
           std::ranges::all_of(paths_, loses);
}

bool Peer::awaits_verdict() const {
    const auto open = [](Rank rank, Fault fault) {
        return fault == Fault::kNone && (rank == Rank::kMissing || rank == Rank::kDead);
    };
    return reachable() && std::ranges::any_of(paths_, [&open](const Path& path) {
               return path.at_peer && (open(path.unicast.rank(), path.told.fault) ||
                                       open(path.out.rank, path.out.fault));
           });
}

// ---- reporting to the administrator -------------------------------------------------------------

std::optional<PathStatus> Peer::verdict(std::size_t network) const {
    const Path& path = paths_[network];
    const Network& local = networks()[network];
    const auto mtu = [&local](std::uint16_t limit) {
        return static_cast<std::uint32_t>(limit == 0 ? 0 : limit + local.overhead);
    };
    PathStatus status;
    if (incarnation_ == 0 || by_pings_) {
        return std::nullopt;
    }
    if (silent_) {
        status.in.fault = status.out.fault = local.up ? Fault::kPeerSilent : Fault::kInterfaceDown;
    } else if (!path.at_peer) {
        status.in.fault = status.out.fault = Fault::kNotConfigured;
    } else if (path.unicast.undecided() ||
               (path.out.fault == Fault::kNone && path.out.rank == Rank::kDead &&
                inbound_fault(path) == Fault::kNone)) {
        return std::nullopt;
    } else {
        status.in = {inbound_fault(path), 0, mtu(path.size.proven_limit())};
        status.out = {mirrored(path.out.fault), 0, mtu(path.out.proven_limit)};
    }
    status.state = std::max(state_of(status.in.fault), state_of(status.out.fault));
    return status;
}

void Peer::publish(Instant now, std::size_t network, std::vector<PathChange>& changes) {
    Path& path = paths_[network];
    auto fresh = verdict(network);
    if (!fresh || same_verdict(*fresh, path.published)) {
        path.publish_at.reset();
        return;
    }
    const PathState before = path.published.state;
    const bool first_contact = before == PathState::kUnknown && fresh->state == PathState::kUp;
    path.publish_at = path.publish_at.value_or(now + settings_->timing.settle);
    if (now < *path.publish_at && !first_contact) {
        return;
    }
    path.publish_at.reset();
    fresh->since = now;
    fresh->failures = path.published.failures + (before == PathState::kUp ? 1 : 0);
    path.published = *fresh;
    changes.push_back({before, status(network)});
}

PathStatus Peer::status(std::size_t network) const {
    const Path& path = paths_[network];
    PathStatus status = path.published;
    status.peer = node_;
    status.link = path.link;
    const bool gone = silent_ && incarnation_ != 0;
    status.in.loss_percent = gone ? 100 : path.unicast.loss_percent();
    status.out.loss_percent = gone ? 100 : path.out.loss_percent;
    status.recovering = !silent_ && status.state != PathState::kUp &&
                        (path.unicast.recovering() || path.multicast.recovering());
    if (path.their_time != 0) {
        status.heard_at = path.their_time_at;
    }
    if (status.state != PathState::kDown) {
        status.round_trip = path.round_trip;
    }
    return status;
}

}  // namespace totem::link
