#include "sim/cluster/arbiter.h"

#include <algorithm>
#include <tuple>

namespace sim {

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

// The ring with the most votes; of equals the one that holds the vote, then the one with the lowest
// node. With one vote (ffsplit) it must have at least half of the nodes' votes.
RingId Arbiter::choose(const ClusterConfig& config) const {
    RingId best;
    std::tuple<std::uint32_t, bool> best_rank{0, false};
    for (const std::optional<Client>& client : clients_) {
        if (!client) {
            continue;
        }
        const std::uint32_t votes = config.votes_of(client->report.members);
        const std::tuple rank{votes, client->report.holds_vote};
        if (rank > best_rank && (config.device_votes > 1 || 2 * votes >= config.node_votes())) {
            best = client->report.ring;
            best_rank = rank;
        }
    }
    return best;
}

}  // namespace sim
