#include "sim/checkers/expected_votes.h"

#include <algorithm>
#include <string>

#include "totem/core/text.h"

namespace sim {

std::uint32_t ExpectedVotes::by_file(const ClusterConfig& file) const {
    return options_.quorum.downscale_to != 0
               ? file.total()
               : std::min(file.total(), expected_by_file(options_, file));
}

void ExpectedVotes::on(const Started& event) {
    nodes_[event.where.node] = {};
    leaving_ &= ~mask_of(event.where.node);
}

void ExpectedVotes::on(const ConfigLoaded& event) {
    votes_.on(event);
    if (const auto ring = rings_.find(nodes_[event.where.node]); ring != rings_.end()) {
        ring->second.least = std::min(ring->second.least, by_file(event.config));
    }
}

void ExpectedVotes::on(const QuorumInput& event) {
    votes_.on(event);
    leaving_ |= event.kind == QuorumInput::Kind::kLeave ? mask_of(event.where.node) : 0;
    const auto found = rings_.find(nodes_[event.where.node]);
    if (found == rings_.end()) {
        return;
    }
    Ring& ring = found->second;
    ring.leavers |= leaving_ & ring.members;
    if (event.kind == QuorumInput::Kind::kOverride) {
        ring.least = std::min(ring.least, event.value);
    } else if (event.kind == QuorumInput::Kind::kClockJump && ring.window_may_end) {
        ring.window_may_end = std::min(*ring.window_may_end, event.where.at);
    }
}

std::uint32_t ExpectedVotes::least(const Ring& ring, const Where& where) const {
    const std::uint32_t staying = votes_.at_least(where.node, ring.members & ~ring.leavers);
    std::uint32_t votes = ring.least;
    if (ring.window_may_end && where.at >= *ring.window_may_end) {
        votes = std::min(votes, staying);
    }
    if (ring.leavers != 0) {
        votes = std::min(votes, std::max(staying, options_.quorum.downscale_to));
    }
    return votes;
}

ExpectedVotes::Ring& ExpectedVotes::enter(const QuorumView& event) {
    Ring& ring = rings_[event.node_ring];
    ring.members = event.members;
    ring.leavers |= leaving_ & event.members;
    if (options_.quorum.last_man_standing.count() != 0 && !ring.window_may_end) {
        // Clocks may be a tenth fast.
        ring.window_may_end = event.where.at + options_.quorum.last_man_standing * 9 / 10;
    }
    ring.least = std::min(ring.least, by_file(votes_.of(event.where.node)));
    const auto before = rings_.find(nodes_[event.where.node]);
    if (event.keeps_votes() && before != rings_.end()) {
        ring.least =
            std::min(ring.least, std::max(event.expected, least(before->second, event.where)));
    }
    nodes_[event.where.node] = event.node_ring;
    return ring;
}

void ExpectedVotes::on(const QuorumView& event) {
    const std::uint32_t node = event.where.node;
    if (event.members == 0) {
        return;  // before its first ring
    }
    Ring& ring = nodes_[node] == event.node_ring ? rings_[event.node_ring] : enter(event);
    // Until a synchronisation ends, the number of a node without quorum decides nothing.
    if (event.synchronising && !event.keeps_votes()) {
        return;
    }
    const std::uint32_t present =
        event.synchronising ? 0 : votes_.at_least(node, event.members & ~ring.leavers);
    if (event.expected < std::max(present, least(ring, event.where))) {
        const char* const option = options_.quorum.downscale_to != 0 ? "Q13" : "Q9";
        violate(event.where, ring.window_may_end ? "Q11" : option,
                totem::text("expects {} votes of {} in a ring of {}{}", event.expected,
                            votes_.of(node).total(), members_text(event.members),
                            event.expected < present ? ", which has more"
                                                     : ", where nothing has lowered them so far"));
    }
    ring.least = std::min(ring.least, event.expected);
}

}  // namespace sim
