#include "sim/checkers/failover.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

#include "totem/core/text.h"

namespace sim {

namespace {

// The least that a token waits for its messages; a clock may be slightly fast.
constexpr std::chrono::microseconds kTokenWaitLeast{499};
// After this long, a new ring has heard its last join and nodes have measured a new delay.
constexpr std::chrono::seconds kSettling{1};

Duration longest_token_wait(const Options& options) {
    return Duration(options.ring.token) / (8 * options.nodes);
}

// A lost token is repeated after three rotations, or after 5 ms. One more is for their variation.
constexpr int kRotationsPerStall = 4;
constexpr std::chrono::milliseconds kRepeatLeast{5};
constexpr int kRoundsOfLoss = 64;  // for so long a node remembers a lost heartbeat

Duration longest_hop(const Options& options) {
    return sample(options.latency, ~std::uint64_t{0}) + 2 * kSkewMax;
}

// A retransmission, the wait for messages and one hop, and never more than a third of the timeout.
Duration longest_stall(const Options& options) {
    const Duration hop = longest_hop(options);
    return std::min<Duration>(options.ring.token_retransmit + longest_token_wait(options) + hop,
                              Duration(options.ring.token) / 3);
}

}  // namespace

Failover::Failover(Findings& findings, const Options& options)
    : Conditional("failover", findings),
      loss_memory_(kRoundsOfLoss * contact_unit(options)),
      hop_max_(longest_hop(options)),
      rotation_least_((options.latency.least + options.latency.scale) * options.nodes),
      stall_max_(longest_stall(options)),
      formation_(formation_bound(options)),
      steady_latency_(options.latency.tail == Tail::kNone &&
                      longest_token_wait(options) > kSkewMax),
      state_(options.networks.count, options.nodes),
      nodes_(options.nodes),
      listed_(all_nodes(options.nodes) & ~options.quorum.unlisted),
      unclean_until_(1, options.nodes),
      clean_since_(options.networks.count, options.nodes) {
    for (const Direction pair : all_directions(1, options.nodes)) {
        unclean_until_[pair] = Instant{};
    }
}

bool Failover::is_steady(Instant now) const {
    return !suspended() && in_whole_ring_ == listed_ && now >= formed_at_ + kSettling &&
           pairs_work_from_ && now >= *pairs_work_from_;
}

// The nodes may remember losses on any path.
void Failover::on_resume(Instant now) {
    in_whole_ring_ = listed_;
    pairs_work_from_ = pairs_work_from_ ? std::optional(now + formation_) : std::nullopt;
    all_clean_since_ = all_clean_since_ ? std::optional(now) : std::nullopt;
    for (const Direction path : all_directions(state_.networks, state_.nodes)) {
        clean_since_[path] = std::max(clean_since_[path], now);
    }
    pairs_clean_since_ = each_pair_clean_since();
}

void Failover::on(const Started& event) {
    if (event.where.life > 1 && pairs_work_from_) {
        pairs_work_from_ = event.where.at + formation_;
    }
}

void Failover::on(const NetworksChanged& event) {
    const Instant now = event.where.at;
    state_ = *event.state;
    pairs_work_from_ = state_.every_pair_works()
                           ? std::optional(pairs_work_from_.value_or(now + formation_))
                           : std::nullopt;
    const bool clean = std::ranges::all_of(
        all_directions(state_.networks, state_.nodes),
        [this](Direction one) { return state_.paths[one] == PathCondition::kClean; });
    all_clean_since_ = clean ? std::optional(now) : std::nullopt;
    if (!clean && is_steady(now)) {
        applies("N1");
    }
    for (const Direction pair : all_directions(1, state_.nodes)) {
        std::optional<Instant>& until = unclean_until_[pair];
        until = state_.best(pair.from, pair.to) == PathCondition::kClean
                    ? std::optional(until.value_or(now))
                    : std::nullopt;
    }
    for (const Direction path : all_directions(state_.networks, state_.nodes)) {
        Instant& since = clean_since_[path];
        since = state_.paths[path] == PathCondition::kClean ? std::min(since, now) : Instant::max();
    }
    pairs_clean_since_ = each_pair_clean_since();
}

// Since then, one network has been clean both ways for each pair.
Instant Failover::each_pair_clean_since() const {
    Instant latest{};
    for (Direction path : all_directions(1, state_.nodes)) {
        Instant best = Instant::max();
        for (; path.network < state_.networks; ++path.network) {
            best = std::min(best, std::max(clean_since_[path], clean_since_[path.reversed()]));
        }
        latest = std::max(latest, best);
    }
    return latest;
}

// A peer with recent loss on all paths may count as overloaded. It gets repeats on one path only,
// so the token may have to wait for the ring's own retransmission.
Duration Failover::stall_limit(Instant now) const {
    if (pairs_clean_since_ > std::max(Instant{}, now - loss_memory_)) {
        return stall_max_;
    }
    const Duration rotation = std::max(rotation_, rotation_least_);
    return std::min(stall_max_, kRotationsPerStall * rotation + kRepeatLeast + hop_max_);
}

void Failover::on(const Configured& event) {
    if (event.regular && event.members == listed_) {
        in_whole_ring_ |= mask_of(event.where.node);
        formed_at_ = event.where.at;
        applies("N3");
    }
}

void Failover::on(const StateChanged& event) {
    if (event.from != totem::State::kOperational) {
        return;
    }
    if (is_steady(event.where.at)) {
        violate(
            event.where, state_.some_network_works() ? "N1" : "N8",
            totem::text(
                "left the ring although each pair of nodes had a working path (gather reason {})",
                static_cast<int>(event.reason)));
    }
    in_whole_ring_ &= ~mask_of(event.where.node);
}

void Failover::on(const TokenArrived& event) {
    if (suspended()) {
        return;
    }
    const auto token = totem::decode_orf_token(event.frame);
    Node& node = nodes_[event.where.node];
    if (token && token->ring == last_token_.ring && token->token_seq == last_token_.token_seq &&
        token->token_seq != node.arrived_token) {
        node.arrived_token = token->token_seq;
        node.arrived_at = event.where.at;
    }
}

void Failover::check_request(const TokenSent& event, Seq seq) {
    const Node& node = nodes_[event.where.node];
    const Instant now = event.where.at;
    const bool redundant = std::popcount(state_.configured[event.where.node]) > 1;
    if (redundant && node.sent_seq < seq && now - node.arrived_at < kTokenWaitLeast) {
        violate(event.where, "N2", "asked for message " + text(seq) + " without waiting for it");
    }
    if (steady_latency_ && all_clean_since_ && now - *all_clean_since_ > kSettling) {
        violate(event.where, "N2", "asked for message " + text(seq) + ", which was only late");
    }
}

void Failover::on(const TokenSent& event) {
    const totem::OrfToken& token = *event.token;
    if (token.ring == last_token_.ring && token.token_seq <= last_token_.token_seq) {
        return;  // sent again
    }
    for (const totem::RtrEntry& entry : token.rtr) {
        const bool is_new = std::ranges::find(last_token_.rtr, entry) == last_token_.rtr.end();
        if (is_new && is_steady(event.where.at)) {
            check_request(event, entry.seq);
        }
    }
    nodes_[event.where.node].sent_seq = token.seq;
    last_token_ = token;
    sent_.at(token.token_seq % 2) = event.where;
}

// Nodes measure only rotations with messages, so a slow one is forgotten only over such rotations.
void Failover::measure_rotation(const TokenTaken& event, Duration hop) {
    constexpr int kRotationsRemembered = 8;
    nodes_[event.where.node].hop = hop;
    if (event.where.node == 0 && std::exchange(measured_seq_, event.seq) != event.seq) {
        rotation_ -= rotation_ / kRotationsRemembered;
    }
    Duration last{};
    for (const Node& node : nodes_) {
        last += node.hop;
    }
    rotation_ = std::max(rotation_, last);
}

void Failover::on(const TokenTaken& event) {
    const Where& sent = sent_.at(event.token_seq % 2);
    const Duration took = event.where.at - sent.at;
    const auto& unclean_until = unclean_until_[{0, sent.node, event.where.node}];
    const bool had_clean_path = unclean_until && *unclean_until <= sent.at;
    if (!is_steady(sent.at)) {
        return;
    }
    const Duration limit = stall_limit(sent.at);
    measure_rotation(event, took);
    if (took > limit && had_clean_path) {
        miss(event.where, "N3",
             totem::text("the token took {} from node {}; the limit is {}", text(took),
                         sent.node + 1, text(limit)));
    }
}

}  // namespace sim
