#include "sim/cluster/arbiter.h"

#include <algorithm>
#include <tuple>

namespace sim {

namespace {

NodeMask preferred_node(const votequorum::TieBreaker& tie_breaker, NodeMask listed) {
    using Kind = votequorum::TieBreaker::Kind;
    if (tie_breaker.kind == Kind::kList) {
        return mask_of_ids(tie_breaker.list);
    }
    while (tie_breaker.kind == Kind::kHighest && count_of(listed) > 1) {
        listed &= listed - 1;
    }
    return listed & ~(listed - 1);
}

}  // namespace

Arbiter::Verdict Arbiter::ask(Instant now, std::uint32_t node, const Report& report,
                              const ClusterConfig& config) {
    clients_[node] = Client{report, now};
    for (std::optional<Client>& client : clients_) {
        if (client && now - client->heard > timeout_) {
            client.reset();
        }
    }
    const bool agree = reports_agree();
    if (agree) {
        chosen_ = choose(config);
    }
    if (report.ring != chosen_) {
        return agree ? Verdict::kNo : Verdict::kWait;
    }
    const bool held_elsewhere = std::ranges::any_of(clients_, [this](const auto& client) {
        return client && client->report.holds_vote && client->report.ring != chosen_;
    });
    if (held_elsewhere) {
        return Verdict::kWait;
    }
    clients_[node]->report.holds_vote = true;
    return Verdict::kYes;
}

bool Arbiter::reports_agree() const {
    for (std::uint32_t node = 0; node < clients_.size(); ++node) {
        const auto disagrees = [&](const std::optional<Client>& other) {
            return other && (other->report.members & mask_of(node)) != 0 &&
                   other->report.ring != clients_[node]->report.ring;
        };
        if (clients_[node] && std::ranges::any_of(clients_, disagrees)) {
            return false;
        }
    }
    return true;
}

// The ring with the most votes. Of equals the one with more connected clients, then the one that
// holds the vote, then the tie breaker's. With ffsplit it must have half of the nodes' votes.
RingId Arbiter::choose(const ClusterConfig& config) const {
    const bool needs_half = options_.needs_half.value_or(config.device_votes == 1);
    const NodeMask preferred = preferred_node(options_.tie_breaker, config.listed);
    RingId best;
    std::tuple<std::uint32_t, std::ptrdiff_t, bool, bool> best_rank{};
    for (const std::optional<Client>& client : clients_) {
        if (!client) {
            continue;
        }
        const Report& report = client->report;
        const std::uint32_t votes = config.votes_of(report.members);
        const auto connected = std::ranges::count_if(clients_, [&report](const auto& other) {
            return other && other->report.ring == report.ring;
        });
        const std::tuple rank{votes, connected, options_.keeps_active && report.holds_vote,
                              (report.members & preferred) != 0};
        if (rank > best_rank && (!needs_half || 2 * votes >= config.node_votes())) {
            best = client->report.ring;
            best_rank = rank;
        }
    }
    return best;
}

}  // namespace sim
