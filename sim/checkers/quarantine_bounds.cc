#include "sim/checkers/quarantine_bounds.h"

#include <algorithm>
#include <utility>

namespace sim {

namespace {

constexpr int kTripsToEmpty = 25;
constexpr int kGraveFactor = 8;
constexpr int kTimeoutsUntilGone = 10;

}  // namespace

QuarantineBounds::QuarantineBounds(const Options& options)
    : options_(options),
      timeout_(contact_timeout(options)),
      unit_(contact_unit(options)),
      near_trip_(2 * (options.latency.least + 4 * options.latency.scale + options.service)),
      components_(options.nodes),
      peers_(options.nodes) {
    truth_.delay.resize(options.nodes);
}

bool QuarantineBounds::majority(NodeMask nodes) const {
    return 2 * options_.votes.of_all(nodes) > options_.votes_of_all();
}

bool QuarantineBounds::linked(std::uint32_t node, NodeMask others) const {
    for (std::uint32_t other = 0; other < options_.nodes; ++other) {
        const NodeMask pair = mask_of(node) | mask_of(other);
        const bool works = (truth_.graph[node] & mask_of(other)) != 0 &&
                           (truth_.graph[other] & mask_of(node)) != 0 &&
                           (pair & (~truth_.alive | truth_.paused | truth_.lossy)) == 0;
        if (other != node && (others & mask_of(other)) != 0 && !works) {
            return false;
        }
    }
    return true;
}

NodeMask QuarantineBounds::find_witnesses(std::uint32_t peer) const {
    const NodeMask others = truth_.alive & ~mask_of(peer);
    NodeMask near = 0;
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        if ((others & mask_of(node)) != 0 && !linked(node, others)) {
            return 0;
        }
        near |= truth_.delay[node] == Duration{} ? others & mask_of(node) : 0;
    }
    // With wait_for_all, a majority that has started or lost quorum has none without the peer.
    return majority(near) && truth_.paused == 0 && !options_.wait_for_all ? near : 0;
}

// A heartbeat from before a change of the cuts can be answered after it. That is contact too, even
// with a peer that stays out.
void QuarantineBounds::note_crossing_echoes(Graph before) {
    for (std::size_t index = 0; index < before.size(); ++index) {
        before[index] |= truth_.graph[index];
    }
    for (std::uint32_t index = 0; index < options_.nodes && !before.empty(); ++index) {
        Peer& peer = peers_[index];
        if (peer.out && peer.out_at < now_ &&
            majority(components_of(before, truth_.alive & ~truth_.paused)[index])) {
            peer.out_at_latest = now_;
            ++peer.most.breaks;
        }
    }
}

void QuarantineBounds::change(const Truth& truth, NodeMask started) {
    const NodeMask stopped = truth_.alive & ~truth.alive;
    const Graph before = truth_.graph;
    truth_ = truth;
    trip_ = near_trip_ + 2 * std::ranges::max(truth.delay);
    components_ = components_of(truth.graph, truth.alive & ~truth.paused & ~truth.lossy);
    for (std::uint32_t index = 0; index < options_.nodes; ++index) {
        change_peer(index, started);
        change_witnesses(index, started | (stopped & ~mask_of(index)));
    }
    if (before != truth.graph) {
        note_crossing_echoes(before);
    }
}

void QuarantineBounds::change_peer(std::uint32_t index, NodeMask started) {
    Peer& peer = peers_[index];
    const NodeMask self = mask_of(index);
    const bool out = std::ranges::any_of(
        components_, [&](NodeMask part) { return (part & self) == 0 && majority(part); });
    const bool disturbed = (truth_.alive & self) == 0 || !linked(index, truth_.alive);
    const bool was_out = std::exchange(peer.out, out);
    if (disturbed && !std::exchange(peer.disturbed, disturbed)) {
        const bool noticed = now_ - peer.disturbed_at > trip_ + 3 * unit_;
        peer.silent_from = noticed ? now_ : peer.silent_from;
        peer.disturbed_from = now_;
        peer.measured = peer.measured && noticed;
        ++peer.most.breaks;
    }
    // News that comes over relays is so old that the break seems to begin again.
    peer.most.breaks += was_out && !out && disturbed ? 1 : 0;
    peer.disturbed = disturbed;
    peer.restarted = peer.restarted || (started & self) != 0;
    peer.out_at = out && !was_out ? now_ : peer.out_at;
    peer.least.breaks += out && !was_out ? 1 : 0;
    // An echo from before the outage may count as contact.
    peer.least.level -= was_out && !out ? 2 * unit_ : Duration{};
}

// `started` also has the other nodes that have stopped.
void QuarantineBounds::change_witnesses(std::uint32_t index, NodeMask started) {
    Peer& peer = peers_[index];
    const NodeMask witnesses = find_witnesses(index);
    const bool plain =
        peer.disturbed == peer.out && (truth_.lossy & mask_of(index)) == 0 && started == 0;
    if (std::exchange(peer.witnesses, witnesses) != witnesses || !plain) {
        peer.measured = false;
    }
}

void QuarantineBounds::advance(Instant now) {
    while (now_ < now) {
        const Duration time = std::min(unit_ / 4, now - now_);
        now_ += time;
        for (std::uint32_t index = 0; index < options_.nodes; ++index) {
            follow_most(index, time);
            follow_least(index, time);
        }
    }
}

void QuarantineBounds::fill(Bucket& bucket, Duration time, Duration silence) const {
    if (silence > unit_ * 5 / 2) {
        const bool grave = silence > timeout_ - unit_ * 5 / 2;
        bucket.level = std::min(bucket.level + time * (grave ? kGraveFactor : 1), 2 * timeout_);
    }
}

void QuarantineBounds::drain(Bucket& bucket, Duration time, Duration trip) const {
    const Duration full = 2 * timeout_;
    bucket.level -= time * (100 * full / std::clamp(kTripsToEmpty * trip, unit_ / 2, full)) / 100;
    if (bucket.level <= Duration{}) {
        bucket = {};
    }
}

// Contact can be two units old when an outage begins, and takes a round trip and some heartbeats to
// return. Each further hop adds two units.
void QuarantineBounds::follow_most(std::uint32_t index, Duration time) {
    Peer& peer = peers_[index];
    Bucket& bucket = peer.most;
    const bool direct = peer.witnesses != 0;
    const Duration lag = trip_ + unit_ * (direct ? 3 : 2 * static_cast<int>(options_.nodes));
    peer.disturbed_at = peer.disturbed ? now_ : peer.disturbed_at;
    peer.blamed_at = peer.out ? now_ : peer.blamed_at;
    const bool blamed = peer.blamed_at && now_ - *peer.blamed_at <= lag;
    const Duration silence = now_ - peer.silent_from + 2 * unit_;
    if (now_ - peer.disturbed_at > lag) {
        // The peers go by their last round trip, which may be the slowest that the network draws.
        const Duration near = 2 * (sample(options_.latency, ~std::uint64_t{0}) + options_.service);
        const Duration line = bucket.ring_ended ? trip_ - near_trip_ : 2 * truth_.delay[index];
        // Contact that is renewed only every second heartbeat empties the bucket more slowly.
        drain(bucket, time * 3 / 4, near + line);
        bucket = std::exchange(peer.restarted, false) ? Bucket{} : bucket;
    } else if (blamed) {
        fill(bucket, time, silence);
        bucket.ring_ended = bucket.ring_ended || silence > timeout_;
    } else if (peer.disturbed && majority(components_[index])) {
        // Over relays, contact may break again and again.
        fill(bucket, time, 3 * unit_);
        bucket.breaks += now_ - peer.disturbed_from > 2 * unit_ ? 1 : 0;
    }
    judge_most(index, blamed);
}

void QuarantineBounds::judge_most(std::uint32_t index, bool blamed) {
    Peer& peer = peers_[index];
    Bucket& bucket = peer.most;
    const bool lossy = (truth_.lossy & mask_of(index)) != 0;
    const bool gone = peer.out && !lossy &&
                      now_ - std::max(peer.out_at, peer.out_at_latest) >
                          kTimeoutsUntilGone * timeout_ + 2 * unit_;
    bucket.breaks = std::min(bucket.breaks + (lossy ? 1 : 0), 2);
    bucket.overflowed =
        bucket.overflowed || (blamed && bucket.breaks > 1 && bucket.level == 2 * timeout_);
    if (gone) {
        bucket = {};
    }
    peer.allowed_until = bucket.overflowed ? now_ : peer.allowed_until;
}

// An outage is charged in whole rounds, so up to a unit of it may be missed.
void QuarantineBounds::follow_least(std::uint32_t index, Duration time) {
    Peer& peer = peers_[index];
    Bucket& bucket = peer.least;
    const Duration silence = now_ - peer.out_at - unit_ * 5 / 4;
    const bool far = 2 * truth_.delay[index] > 3 * near_trip_;
    if (!peer.measured || peer.witnesses == 0 ||
        (peer.out && now_ - peer.out_at > kTimeoutsUntilGone * timeout_ - trip_ - 4 * unit_)) {
        bucket = {};
        peer.measured = !peer.disturbed && now_ - peer.disturbed_at > trip_ + 3 * unit_;
    } else if (peer.out) {
        bucket.ring_ended = bucket.ring_ended || silence > options_.ring.token;
        if (far || bucket.ring_ended) {
            fill(bucket, time, silence);
        }
        bucket.overflowed =
            bucket.overflowed || (bucket.breaks > 1 && bucket.level == 2 * timeout_);
    } else {
        const bool all_run = truth_.alive == all_nodes(options_.nodes);
        drain(bucket, time,
              bucket.ring_ended && all_run ? trip_ - near_trip_ : 2 * truth_.delay[index]);
    }
    peer.due_since =
        bucket.overflowed ? std::optional(peer.due_since.value_or(now_)) : std::nullopt;
}

}  // namespace sim
