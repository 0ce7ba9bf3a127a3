#include "sim/network/packet_network.h"

#include <algorithm>
#include <chrono>

#include "sim/model/profile.h"
#include "sim/model/random.h"
#include "sim/model/schedule.h"

namespace sim {

namespace {

using std::chrono::nanoseconds;

std::uint32_t per_mille(std::int32_t sum) {
    return static_cast<std::uint32_t>(std::clamp(sum, 0, 1000));
}

}  // namespace

PacketNetwork::PacketNetwork(const Options& options)
    : seed_(options.seed),
      nodes_(options.nodes),
      networks_(options.networks.count),
      multicast_(options.networks.multicast),
      relays_(options.networks.link_layer == all_nodes(options.nodes) && !migrates(options)),
      latency_(options.latency),
      loss_per_mille_(options.loss_per_mille),
      commit_(options.ring.commit),
      core_(all_nodes(options.nodes)),
      pairs_(networks_, nodes_),
      interfaces_(std::size_t{networks_} * nodes_),
      configured_(nodes_, (NetworkMask{1} << networks_) - 1) {}

bool PacketNetwork::attached(std::uint32_t node, std::uint32_t network) const {
    return interface_up(node, network) && (configured_[node] >> network & 1U) != 0;
}

bool PacketNetwork::passes(Direction path) const {
    const bool in_core = (core_ & mask_of(path.from)) != 0 && (core_ & mask_of(path.to)) != 0;
    return in_core && pairs_[path].cuts == 0 && attached(path.from, path.network) &&
           attached(path.to, path.network) && (model_ == nullptr || !model_->dead(path));
}

bool PacketNetwork::connected(std::uint32_t from, std::uint32_t to) const {
    for (std::uint32_t network = 0; network < networks_; ++network) {
        if (passes({network, from, to})) {
            return true;
        }
    }
    return false;
}

bool PacketNetwork::hinders_rings(const Pair& link) const {
    constexpr std::int32_t kHalf = 500;
    return link.loss_per_mille > kHalf || link.added * static_cast<int>(nodes_) > commit_ ||
           std::ranges::any_of(link.drop_next, [](std::uint32_t drops) { return drops > 0; });
}

PathCondition PacketNetwork::condition(Direction path) const {
    if (!attached(path.from, path.network) || !attached(path.to, path.network)) {
        return PathCondition::kDetached;
    }
    if (!passes(path)) {
        return PathCondition::kDead;
    }
    const Pair& link = pairs_[path];
    const std::int32_t loss =
        link.loss_per_mille + link.corrupt_per_mille + static_cast<std::int32_t>(loss_per_mille_);
    const Interface& sender = interfaces_[path.network * nodes_ + path.from];
    const bool throttled = sender.bytes_per_ms != 0 || sender.line_bandwidth != 0 ||
                           interfaces_[path.network * nodes_ + path.to].line_bandwidth != 0;
    if (loss > kLightLossPerMille || link.added > kSkewMax || link.reorder_per_mille > 0 ||
        throttled || hinders_rings(link) || !link.mtus.empty() ||
        (multicast_ && link.multicast_cuts > 0)) {
        return PathCondition::kImpaired;
    }
    return loss > 0 ? PathCondition::kLightLoss : PathCondition::kClean;
}

NetworkState PacketNetwork::state() const {
    NetworkState state(networks_, nodes_);
    for (const Direction path : all_directions(networks_, nodes_)) {
        state.paths[path] = condition(path);
    }
    state.configured = configured_;
    return state;
}

bool PacketNetwork::transitive() const {
    std::vector<NodeMask> neighbours(nodes_, 0);
    for (std::uint32_t a = 0; a < nodes_; ++a) {
        for (std::uint32_t b = 0; b < nodes_; ++b) {
            const bool edge = a == b || (connected(a, b) && connected(b, a));
            neighbours[a] |= edge ? mask_of(b) : 0;
        }
    }
    return every_pair([&neighbours](std::uint32_t a, std::uint32_t b) {
        return (neighbours[a] & mask_of(b)) == 0 || neighbours[a] == neighbours[b];
    });
}

Graph PacketNetwork::graph() const {
    Graph graph(nodes_);
    for (const Direction pair : all_directions(1, nodes_)) {
        graph[pair.from] |= connected(pair.from, pair.to) ? mask_of(pair.to) : 0;
    }
    return graph;
}

bool PacketNetwork::carries_rings() const {
    // Nodes with different timers do not relay for each other.
    const bool relays = relays_ && token_changes_ == 0;
    return (relays || transitive()) && every_pair([this, relays](std::uint32_t a, std::uint32_t b) {
               bool carries = false;
               for (std::uint32_t network = 0; network < networks_; ++network) {
                   const Direction path{network, a, b};
                   carries =
                       carries || (passes(path) == connected(a, b) && !hinders_rings(pairs_[path]));
               }
               return carries && (relays || connected(a, b) == connected(b, a));
           });
}

bool PacketNetwork::queue(Instant now, Direction path, std::size_t bytes, Duration& delay) {
    Interface& interface = interfaces_[path.network * nodes_ + path.from];
    if (interface.bytes_per_ms == 0) {
        return true;
    }
    const auto time_of = [&interface](std::size_t count) {
        return nanoseconds{count * 1'000'000 / interface.bytes_per_ms};
    };
    interface.free_at = std::max(interface.free_at, now);
    if (interface.free_at - now > time_of(interface.queue_bytes)) {
        return false;
    }
    interface.free_at += time_of(bytes);
    delay += interface.free_at - now;
    return true;
}

bool PacketNetwork::pass_lines(Instant now, Direction path, const LinkModel::Frame& frame,
                               Duration& delay) {
    const auto pass = [&](std::uint32_t node, LinkModel::Queue Interface::*queue) {
        Interface& at = interfaces_[path.network * nodes_ + node];
        if (at.line_bandwidth == 0) {
            return true;
        }
        const auto left = (at.*queue).pass(now + delay, frame, at.line_bandwidth, at.line_queue);
        delay = left.value_or(now) - now;
        return left.has_value();
    };
    return pass(path.from, &Interface::line_out) && pass(path.to, &Interface::line_in);
}

bool PacketNetwork::pass_model(Instant now, Direction path, const LinkModel::Frame& frame,
                               Duration& delay) {
    const auto takes = model_ == nullptr ? Duration{} : model_->carry(now, path, frame);
    delay += takes.value_or(Duration{});
    return takes.has_value();
}

Duration PacketNetwork::travel(Instant now, Pair& link, std::uint64_t key, Duration delay) {
    delay += link.added + sample(latency_, draw(key, Purpose::kLatency));
    const std::uint64_t h = draw(key, Purpose::kReorder);
    if (chance(h, per_mille(link.reorder_per_mille))) {
        return delay + link.reorder_delay * below(mix(h), 1000) / 1000;
    }
    link.last_arrival = std::max(link.last_arrival + nanoseconds{1}, now + delay);
    return link.last_arrival - now;
}

PacketNetwork::Fate PacketNetwork::send(Instant now, Direction path, const Frame& frame) {
    Fate fate;
    Pair& link = pairs_[path];
    const auto kind_index = static_cast<std::size_t>(frame.kind);
    const std::uint32_t ordinal = ++link.sent.at(kind_index);
    const std::uint64_t pair_key =
        (std::uint64_t{path.network} << 24U) | (path.from << 16U) | (path.to << 8U) | kind_index;
    const std::uint64_t key = combine(combine(seed_, pair_key), ordinal);
    Duration delay{};
    const bool too_large = std::ranges::any_of(
        link.mtus, [&frame](std::uint32_t mtu) { return frame.bytes + kPacketHeaderBytes > mtu; });
    const bool filtered = multicast_ && frame.for_all && link.multicast_cuts > 0;
    // A one-way cut is taken for a firewall, which lets ARP pass.
    const auto answers = [&] { return passes(path) || passes(path.reversed()); };
    if (neighbours_ && !interface_up(path.from, path.network)) {
        neighbours_->evict(now, path);
    }
    const bool known =
        !neighbours_ || (multicast_ && frame.for_all) || neighbours_->knows(now, path, answers);
    if (!known || !queue(now, path, frame.bytes, delay) || !passes(path) || too_large || filtered) {
        return fate;
    }
    const std::uint64_t multicast = multicast_ && frame.for_all ? frame.number : 0;
    const LinkModel::Frame packet{frame.bytes + kPacketHeaderBytes, multicast, key};
    if (!pass_lines(now, path, packet, delay) || !pass_model(now, path, packet, delay)) {
        return fate;
    }
    if (std::uint32_t& drops = link.drop_next.at(kind_index); drops > 0) {
        --drops;
        return fate;
    }
    const std::uint32_t loss =
        per_mille(link.loss_per_mille + static_cast<std::int32_t>(loss_per_mille_));
    if (chance(draw(key, Purpose::kLoss), loss)) {
        return fate;
    }
    const bool corrupt = chance(draw(key, Purpose::kCorrupt), per_mille(link.corrupt_per_mille));
    const Duration first = travel(now, link, key, delay);
    fate.copies[fate.count++] = {first, corrupt, false, draw(key, Purpose::kCorrupt, 1)};
    if (const std::uint64_t h = draw(key, Purpose::kDuplicate);
        chance(h, per_mille(link.duplicate_per_mille))) {
        const Duration late = link.duplicate_delay * below(mix(h), 1000) / 1000;
        fate.copies[fate.count++] = {first + late, false, false, 0};
    }
    if (const std::uint64_t h = draw(key, Purpose::kReplay);
        chance(h, per_mille(link.replay_per_mille))) {
        const Duration late = link.replay_delay * below(mix(h), 1000) / 1000;
        fate.copies[fate.count++] = {first + late, false, true, draw(key, Purpose::kReplay, 1)};
    }
    return fate;
}

struct PacketNetwork::Change {
    PacketNetwork& net;
    std::int32_t sign;  // 1 when the fault begins, -1 when it ends

    void apply(const Fault& fault) const {
        std::visit(*this, fault.kind);
        for (std::uint32_t node = 0; node < net.nodes_; ++node) {
            net.reload(node);
        }
    }

    [[nodiscard]] std::vector<Pair*> pairs(const fault::Paths& paths,
                                           bool both_ways = false) const {
        const auto hits = [&paths](Direction path) {
            return (paths.from & mask_of(path.from)) != 0 && (paths.to & mask_of(path.to)) != 0 &&
                   paths.network.value_or(path.network) == path.network;
        };
        std::vector<Pair*> found;
        for (const Direction path : all_directions(net.networks_, net.nodes_)) {
            if (hits(path) || (both_ways && hits(path.reversed()))) {
                found.push_back(&net.pairs_[path]);
            }
        }
        return found;
    }
    [[nodiscard]] std::vector<Interface*> interfaces(NodeMask nodes, fault::Network only) const {
        std::vector<Interface*> found;
        for (std::uint32_t place = 0; place < net.interfaces_.size(); ++place) {
            const std::uint32_t network = place / net.nodes_;
            if ((nodes & mask_of(place % net.nodes_)) != 0 && only.value_or(network) == network) {
                found.push_back(&net.interfaces_[place]);
            }
        }
        return found;
    }
    [[nodiscard]] std::int32_t share(std::uint32_t amount) const {
        return static_cast<std::int32_t>(amount) * sign;
    }

    template <typename Kind>
    void operator()(const Kind& /*of no network*/) const {}
    void operator()(const fault::SetToken& /*change*/) const { net.token_changes_ += sign; }
    void operator()(const fault::Loss& loss) const {
        for (Pair* link : pairs(loss.paths)) {
            link->loss_per_mille += share(loss.per_mille);
        }
    }
    void operator()(const fault::Duplicate& copies) const {
        for (Pair* link : pairs(copies.paths)) {
            link->duplicate_per_mille += share(copies.per_mille);
            link->duplicate_delay = std::max(link->duplicate_delay, copies.delay);
        }
    }
    void operator()(const fault::Reorder& late) const {
        for (Pair* link : pairs(late.paths)) {
            link->reorder_per_mille += share(late.per_mille);
            link->reorder_delay = std::max(link->reorder_delay, late.delay);
        }
    }
    void operator()(const fault::Latency& slow) const {
        for (Pair* link : pairs(slow.paths)) {
            link->added += slow.delay * sign;
        }
    }
    void operator()(const fault::Cut& cut) const {
        for (Pair* link : pairs(cut.paths, cut.both_ways)) {
            link->cuts += sign;
        }
    }
    void operator()(const fault::DropKind& drop) const {
        for (Pair* link : pairs(drop.paths)) {
            link->drop_next.at(static_cast<std::size_t>(drop.frame)) = sign > 0 ? drop.count : 0;
        }
    }
    void operator()(const fault::Replay& replay) const {
        for (Pair* link : pairs(replay.paths)) {
            link->replay_per_mille += share(replay.per_mille);
            link->replay_delay = std::max(link->replay_delay, replay.delay);
        }
    }
    void operator()(const fault::Corrupt& damage) const {
        for (Pair* link : pairs(damage.paths)) {
            link->corrupt_per_mille += share(damage.per_mille);
        }
    }
    void operator()(const fault::NoMulticast& filter) const {
        for (Pair* link : pairs(filter.paths)) {
            link->multicast_cuts += sign;
        }
    }
    void operator()(const fault::Mtu& mtu) const {
        for (Pair* link : pairs(mtu.paths)) {
            if (sign > 0) {
                link->mtus.push_back(mtu.bytes);
            } else {
                link->mtus.erase(std::ranges::find(link->mtus, mtu.bytes));
            }
        }
    }
    void operator()(const fault::Bandwidth& limit) const {
        for (Interface* interface : interfaces(limit.nodes, limit.network)) {
            interface->bytes_per_ms = sign > 0 ? limit.bytes_per_ms : 0;
            interface->queue_bytes = limit.queue_bytes;
            interface->free_at = {};
        }
    }
    void operator()(const fault::SlowLine& line) const {
        for (Interface* interface : interfaces(line.nodes, {})) {
            interface->line_bandwidth = sign > 0 ? std::uint64_t{line.bytes_per_ms} * 8000 : 0;
            interface->line_queue = line.queue;
            interface->line_out = interface->line_in = {};
        }
    }
    void operator()(const fault::InterfaceDown& down) const {
        for (Interface* interface : interfaces(down.nodes, down.network)) {
            interface->downs += sign;
        }
    }
    void operator()(const fault::RemoveNetwork& removal) const {
        for (Interface* interface : interfaces(removal.nodes, removal.network)) {
            interface->removals += sign;
        }
    }
};

void PacketNetwork::reload(std::uint32_t node) {
    NetworkMask wanted = 0;
    for (std::uint32_t network = 0; network < networks_; ++network) {
        wanted |= interfaces_[network * nodes_ + node].removals == 0 ? 1U << network : 0;
    }
    configured_[node] = wanted != 0 ? wanted : configured_[node];
}

void PacketNetwork::begin(const Fault& fault) { Change{*this, 1}.apply(fault); }

void PacketNetwork::end(const Fault& fault) { Change{*this, -1}.apply(fault); }

void PacketNetwork::heal(NodeMask core) {
    core_ = core;
    loss_per_mille_ = 0;
    token_changes_ = 0;
    for (const Direction path : all_directions(networks_, nodes_)) {
        Pair& link = pairs_[path];
        const auto sent = link.sent;
        const Instant last_arrival = link.last_arrival;
        link = Pair{};
        link.sent = sent;
        link.last_arrival = last_arrival;
    }
    std::ranges::fill(interfaces_, Interface{});
    std::ranges::fill(configured_, (NetworkMask{1} << networks_) - 1);
}

}  // namespace sim
