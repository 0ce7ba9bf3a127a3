#include "totem/link/router.h"

#include <algorithm>
#include <compare>
#include <limits>
#include <utility>

namespace totem::link {

namespace {

constexpr std::size_t kNoLimit = std::numeric_limits<std::size_t>::max();

std::size_t size_of(const Datagram& datagram) { return datagram.head_size + datagram.body.size(); }

// Orders the paths to one peer, the best first. One missed heartbeat moves traffic to a network of
// the same priority, but not to a backup.
struct Preference {
    Rank health = Rank::kDead;
    int backup_level = 0;
    Rank rank = Rank::kDead;

    [[nodiscard]] static Preference of(const Report& report, const Network& network) {
        // The beacons may prove a fault before the heartbeats, which alone make the rank.
        const bool faulty = report.fault != Fault::kNone && report.fault != Fault::kNoMulticast;
        return {std::max(report.rank, faulty ? Rank::kFaulty : Rank::kMissedOne),
                -int{network.priority}, report.rank};
    }
    friend auto operator<=>(const Preference&, const Preference&) = default;
};

std::size_t limit_of(const Peer& peer, const Report& report) {
    return report.frame_limit != 0 && peer.reachable() ? report.frame_limit : kNoLimit;
}

}  // namespace

Router::Router(const Settings& settings, FramePool& pool)
    : settings_(&settings),
      fragmenter_(settings.config.self, static_cast<std::uint32_t>(settings.config.incarnation),
                  pool) {}

// ---- planning -----------------------------------------------------------------------------------

Router::Route Router::route_of(const Peer& peer, bool member) const {
    const Config& config = settings_->config;
    Route route{.node = peer.node(), .best = {}, .by_group = {}, .last_data = last_data_};
    route.member = member;
    route.overloaded = peer.overloaded();
    if (peer.by_pings()) {
        route.by_pings = true;
        route.lossy = peer.outbound(0).loss_percent != 0;
        route.best = route.by_group = usable_;
        route.limit.fill(kNoLimit);
        return route;
    }
    Preference best;
    for (std::size_t n = 0; n < config.networks.size(); ++n) {
        const Report& report = peer.outbound(n);
        route.limit[n] = limit_of(peer, report);
        best = usable_[n] ? std::min(best, Preference::of(report, config.networks[n])) : best;
    }
    route.flood = !peer.reachable() || best.rank == Rank::kDead;
    route.absent = peer.silent() && !member;
    for (std::size_t n = 0; n < config.networks.size(); ++n) {
        const Report& report = peer.outbound(n);
        route.best[n] =
            usable_[n] && (route.flood || Preference::of(report, config.networks[n]) == best);
        route.lossy = route.lossy || (route.best[n] && report.loss_percent != 0);
        const bool by_multicast = !config.multicast || report.multicast_rank <= best.rank;
        const bool no_choice = !config.redundant() && !peer.beacons();
        route.by_group[n] = no_choice || (route.best[n] && !route.flood && by_multicast);
    }
    return route;
}

void Router::plan(std::span<const Peer> peers, std::span<const NodeId> members) {
    const std::vector<Network>& networks = settings_->config.networks;
    const bool any_up = std::ranges::any_of(networks, &Network::up);
    usable_.reset();
    for (std::size_t n = 0; n < networks.size(); ++n) {
        usable_[n] = networks[n].up || !any_up;
    }
    routes_.clear();
    any_by_pings_ = std::ranges::any_of(peers, &Peer::by_pings);
    for_control_ = std::ranges::all_of(peers, &Peer::by_pings) ? usable_ : NetworkSet{};
    smallest_limit_ = kNoLimit;
    std::array<std::size_t, kNetworksMax> unreached{};
    for (const Peer& peer : peers) {
        const Route& route =
            routes_.emplace_back(route_of(peer, std::ranges::binary_search(members, peer.node())));
        for_control_ |= route.by_pings ? NetworkSet{} : route.best;
        for (std::size_t n = 0; n < networks.size(); ++n) {
            unreached[n] += route.absent || route.by_group[n] ? 0U : 1U;
            smallest_limit_ = std::min(smallest_limit_, route.limit[n]);
        }
    }
    std::size_t fewest = kNoLimit;
    for (std::size_t n = 0; n < networks.size(); ++n) {
        fewest = for_control_[n] ? std::min(fewest, unreached[n]) : fewest;
    }
    for_data_.reset();
    for (std::size_t n = 0; n < networks.size(); ++n) {
        for_data_[n] = for_control_[n] && unreached[n] == fewest;
    }
    reaches_all_ = fewest == 0;
}

const Router::Route* Router::find(NodeId node) const {
    const auto found = std::ranges::lower_bound(routes_, node, {}, &Route::node);
    return found != routes_.end() && found->node == node ? &*found : nullptr;
}

NetworkSet Router::in_use(NodeId node) const {
    const Route* route = find(node);
    return route == nullptr || route->absent || route->by_pings ? NetworkSet{} : route->best;
}

NetworkSet Router::next_of(NetworkSet set, std::size_t& last) const {
    if (settings_->config.on_all_best) {
        return set;
    }
    const std::size_t count = settings_->config.networks.size();
    for (std::size_t tried = 0; tried < count; ++tried) {
        last = last + 1 < count ? last + 1 : 0;
        if (set[last]) {
            break;
        }
    }
    return NetworkSet{1U << last};
}

// ---- sending ------------------------------------------------------------------------------------

// With an even number of frames in each visit of the token, a message would take the same network
// each time. So each visit begins its retransmissions on the next one.
void Router::vary_retransmission(const Datagram& datagram) {
    if (datagram.retransmits && !std::exchange(retransmitted_, true)) {
        last_data_ = ++retransmitting_visits_ % settings_->config.networks.size();
        for (Route& route : routes_) {
            route.last_data = last_data_;
        }
    }
}

void Router::send_data(const Datagram& datagram, std::vector<Datagram>& out) {
    vary_retransmission(datagram);
    // With udpu a frame for all nodes is a copy per node, so none need go over a bad path.
    const bool per_node = !reaches_all_ && !settings_->config.multicast;
    const NetworkSet next = next_of(for_data_, last_data_);
    if (reaches_all_ && size_of(datagram) <= smallest_limit_) {
        send_whole(datagram, next, out);
    } else {
        send_group(datagram, per_node ? NetworkSet{} : next, out);
    }
}

void Router::resend_in_pieces(const Datagram& datagram, const DataHeader& header,
                              std::vector<Datagram>& out) {
    vary_retransmission(datagram);
    std::vector<Datagram> pieces;
    fragmenter_.resend(datagram, header, smallest_limit_, pieces);
    const auto send_if_member = [&](Route& route, const Datagram& piece) {
        if (route.member) {
            send_to(route, piece, route.flood ? route.best : next_of(route.best, route.last_data),
                    out);
        }
    };
    for (const Datagram& piece : pieces) {
        for (Route& route : routes_) {
            send_if_member(route, piece);
        }
    }
}

void Router::send_control(const Datagram& datagram, std::vector<Datagram>& out) {
    if (datagram.to == kNoNode) {
        send_group(datagram, for_control_, out);
    } else if (const Route* route = find(datagram.to)) {
        send_to(*route, datagram, route->best, out);
    } else {
        send_whole(datagram, usable_, out);
    }
}

void Router::send_token(const Datagram& datagram, std::vector<Datagram>& out) {
    retransmitted_ = false;
    const Route* route = find(datagram.to);
    if (route == nullptr || route->flood) {
        send_everywhere(datagram, out);
    } else {
        send_to(*route, datagram, next_of(route->best, last_token_), out);
    }
}

void Router::copy_token_if_lossy(const Datagram& datagram, std::vector<Datagram>& out) {
    const Route* route = find(datagram.to);
    if (route != nullptr && route->lossy && !route->overloaded) {
        std::size_t last = last_token_;  // the originals go on alternating
        send_to(*route, datagram, next_of(route->best, last), out);
    }
}

void Router::repeat(const Datagram& datagram, std::vector<Datagram>& out) {
    if (const Route* route = find(datagram.to); route != nullptr && route->overloaded) {
        send_token(datagram, out);
    } else {
        send_everywhere(datagram, out);
    }
}

// On one network: copies would multiply with each hop.
void Router::send_envelope(const Datagram& datagram, std::vector<Datagram>& out) {
    if (const Route* found = find(datagram.to)) {
        Route route = *found;
        for (std::size_t& limit : route.limit) {
            limit = std::min(limit, settings_->config.frame_max);
        }
        send_to(route, datagram, next_of(route.best, last_envelope_), out);
    }
}

void Router::send_everywhere(const Datagram& datagram, std::vector<Datagram>& out) {
    if (const Route* route = find(datagram.to)) {
        send_to(*route, datagram, usable_, out);
    } else {
        send_whole(datagram, usable_, out);
    }
}

void Router::send_group(const Datagram& datagram, NetworkSet networks, std::vector<Datagram>& out) {
    send_whole(datagram, networks, out);
    for (Route& route : routes_) {
        bool reached = route.absent || (route.flood && (route.best & ~networks).none());
        for (std::size_t n = 0; n < settings_->config.networks.size(); ++n) {
            reached = reached ||
                      (networks[n] && route.by_group[n] && size_of(datagram) <= route.limit[n]);
        }
        if (!reached) {
            send_to(route, datagram,
                    route.flood ? route.best : next_of(route.best, route.last_data), out);
        }
    }
}

void Router::send_to(const Route& route, const Datagram& datagram, NetworkSet networks,
                     std::vector<Datagram>& out) {
    Datagram copy = datagram;
    copy.to = route.node;
    if (route.by_pings) {
        out.emplace_back(std::move(copy)).link = kLinkByPings;
        return;
    }
    for (std::size_t n = 0; n < settings_->config.networks.size(); ++n) {
        if (networks[n]) {
            copy.link = settings_->config.networks[n].id;
            fragmenter_.send(copy, route.limit[n], out);
        }
    }
}

void Router::send_whole(const Datagram& datagram, NetworkSet networks,
                        std::vector<Datagram>& out) const {
    for (std::size_t n = 0; n < settings_->config.networks.size(); ++n) {
        if (networks[n] && (datagram.to != kNoNode || !any_by_pings_)) {
            out.emplace_back(datagram).link = settings_->config.networks[n].id;
        }
    }
    if (datagram.to != kNoNode || !any_by_pings_ || networks.none()) {
        return;
    }
    // A frame for all nodes names one link for all, so here it becomes a copy for each node.
    Datagram copy = datagram;
    for (const Route& route : routes_) {
        copy.to = route.node;
        if (route.by_pings) {
            out.emplace_back(copy).link = kLinkByPings;
        } else {
            send_whole(copy, networks, out);
        }
    }
}

}  // namespace totem::link
