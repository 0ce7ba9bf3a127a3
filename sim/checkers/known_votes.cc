#include "sim/checkers/known_votes.h"

#include <algorithm>
#include <utility>

#include "sim/trace/promise_record.h"

namespace sim {

KnownVotes::KnownVotes(const Options& options)
    : options_(options),
      votes_(options),
      nodes_(options.nodes),
      untidy_(options.quorum.expected_votes != 0) {}

bool KnownVotes::in_use() const {
    const QuorumOptions& quorum = options_.quorum;
    return untidy_ && quorum.last_man_standing.count() == 0 && quorum.downscale_to == 0;
}

std::uint32_t KnownVotes::least(std::uint32_t node) const {
    const Node& found = nodes_[node];
    if (!found.ring) {
        return found.at_start;
    }
    const Ring& ring = rings_.at(*found.ring);
    return std::min(ring.commanded, std::max(ring.brought, found.seen));
}

bool KnownVotes::falls_short(std::uint32_t node) const {
    const ClusterConfig& file = votes_.of(node);
    std::uint32_t total = file.device_votes;
    for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
        total += std::max(file.votes_of(mask_of(other)), nodes_[other].most);
    }
    return in_use() && least(node) < total;
}

void KnownVotes::command(std::uint32_t node, std::uint32_t votes) {
    Node& found = nodes_[node];
    std::uint32_t& lowest = found.ring ? rings_[*found.ring].commanded : found.at_start;
    lowest = std::min(lowest, votes);
}

void KnownVotes::on(const FaultChanged& event) {
    asked_to_reload_ = event.begins && event.fault->is<fault::Reload>() ? event.fault->nodes() : 0;
}

void KnownVotes::on(const ConfigLoaded& event) {
    const std::uint32_t node = event.where.node;
    const ClusterConfig before = votes_.of(node);
    votes_.on(event);
    const std::uint32_t listed = event.config.total();
    const std::uint32_t stated = std::min(listed, expected_by_file(options_, event.config));
    if (!event.reload) {
        nodes_[node] = {.ring = {}, .at_start = stated};
        return;
    }
    untidy_ = untidy_ || event.config.expected_in_cmap != 0;
    nodes_[node].set_to.reset();
    command(node, (asked_to_reload_ & mask_of(node)) != 0 ? stated : listed);
    const bool smaller =
        nodes_[node].lowers_to || listed < before.total() ||
        expected_by_file(options_, event.config) < expected_by_file(options_, before);
    nodes_[node].lowers_to =
        smaller && nodes_[node].expected > listed ? std::optional(listed) : std::nullopt;
}

void KnownVotes::on(const QuorumInput& event) {
    votes_.on(event);
    Node& node = nodes_[event.where.node];
    if (event.kind == QuorumInput::Kind::kOverride) {
        command(event.where.node, event.value);
    } else if (event.kind == QuorumInput::Kind::kOwnVotes) {
        untidy_ = true;
        node.set_to = event.value;
        node.most = std::max(node.most, event.value);
    }
}

// A member's smaller file counts in the ring whose number falls to it, unless the absent nodes may
// have quorum by the higher one.
void KnownVotes::follow_smaller_files(const QuorumView& event) {
    const std::uint32_t index = event.where.node;
    const ClusterConfig& file = votes_.of(index);
    Node& node = nodes_[index];
    const bool absent_majority =
        2 * votes_.at_most(index, ~event.members) > std::exchange(node.expected, event.expected);
    for (std::uint32_t member = 0; member < nodes_.size() && !absent_majority; ++member) {
        if ((event.members & file.listed & mask_of(member)) != 0 &&
            nodes_[member].lowers_to == event.expected) {
            command(index, event.expected);
        }
    }
    if (node.lowers_to >= event.expected) {
        node.lowers_to.reset();
    }
}

void KnownVotes::on(const QuorumView& event) {
    const std::uint32_t index = event.where.node;
    Node& node = nodes_[index];
    if (event.members == 0) {
        return;
    }
    if (node.ring != event.node_ring) {
        const std::uint32_t known = least(index);
        Ring& ring = rings_[event.node_ring];
        ring.brought = std::min(ring.brought, known);
        node.ring = event.node_ring;
        node.seen = 0;
    }
    if (event.synchronising) {
        return;
    }
    follow_smaller_files(event);
    // Only the node itself shows when votes that were set at run time have reached it.
    const ClusterConfig& file = votes_.of(index);
    if (!node.set_to && event.members == file.listed && event.expected == file.total()) {
        node.most = 0;
    }
    std::uint32_t in_force = 0;
    for (std::uint32_t member = 0; member < nodes_.size(); ++member) {
        if ((event.members & file.listed & mask_of(member)) != 0) {
            in_force += nodes_[member].set_to.value_or(file.votes.of(member));
        }
    }
    node.seen = std::max(
        {node.seen, votes_.at_least(index, event.members), std::min(in_force, event.expected)});
}

}  // namespace sim
