#include "sim/checkers/lease.h"

#include <cstdint>
#include <string>

namespace sim {

Lease::Lease(Findings& findings, const Options& options)
    : Checker("lease", findings),
      options_(options),
      votes_(options),
      overridden_(options.nodes),
      needs_fencing_(needs_fencing(options, first_config(options))),
      nodes_(options.nodes) {}

void Lease::on(const Started& event) {
    overridden_.on(event);
    Node& node = nodes_[event.where.node];
    node.view = {};
    node.left_out_by.reset();
    node.had_device_vote = false;
}

void Lease::on(const ConfigLoaded& event) {
    votes_.on(event);
    needs_fencing_ = needs_fencing_ || needs_fencing(options_, event.config);
}

void Lease::on(const QuorumInput& event) {
    overridden_.on(event);
    Node& node = nodes_[event.where.node];
    if (event.kind == QuorumInput::Kind::kDeviceVote && event.value == 1) {
        node.had_device_vote = true;
    } else if (event.kind == QuorumInput::Kind::kClockJump) {
        // The holder's clock may be a tenth slow.
        node.jump_matters_until = event.where.at + Duration{options_.networks.detection} * 10 / 9;
    }
}

bool Lease::covers(const QuorumView& ring, std::uint32_t node) const {
    const auto rate = [this](std::uint32_t of) {
        return std::int64_t{1'000'000} + options_.clock_ppm.at(of);
    };
    const std::uint32_t reporter = ring.where.node;
    const ClusterConfig& own = votes_.of(node);
    for (std::uint32_t member = 0; member < options_.nodes; ++member) {
        const bool faulty_clock = rate(member) * 10 >= rate(node) * 11 ||
                                  ring.where.at < nodes_[member].jump_matters_until;
        if ((ring.members & mask_of(member)) != 0 && faulty_clock) {
            return false;
        }
    }
    const NodeMask rest = nodes_[node].view.members & ~ring.members;
    const bool by_device = (nodes_[reporter].had_device_vote &&
                            2 * votes_.at_least(reporter, ring.members) <= ring.highest_expected) ||
                           (nodes_[node].had_device_vote && 2 * own.votes_of(rest) <= own.total() &&
                            2 * (own.votes_of(rest) + own.device_votes) > own.total());
    const NodeMask both = ring.members | nodes_[node].view.members;
    return options_.networks.detection.count() != 0 &&
           (both & ~options_.networks.link_layer) == 0 && !by_device && !needs_fencing_ &&
           !overridden_.any_of(both) && !votes_.allow_two_sides(reporter, node);
}

bool Lease::has_ended(const QuorumView& ring) const {
    for (std::uint32_t member = 0; member < options_.nodes; ++member) {
        if ((ring.members & mask_of(member)) != 0 && nodes_[member].view.quorate) {
            return false;
        }
    }
    return votes_.edited();
}

void Lease::on(const QuorumView& event) {
    overridden_.on(event, votes_.of(event.where.node).listed);
    Node& self = nodes_[event.where.node];
    // An older ring may gain quorum by new votes, once the newer one has ended its own.
    if (event.quorate && !self.view.quorate && self.left_out_by && has_ended(*self.left_out_by)) {
        self.left_out_by.reset();
    }
    self.view = event;
    check(event.where.node, event.where.at);
    if (!event.quorate || event.synchronising) {
        return;
    }
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        std::optional<QuorumView>& newest = nodes_[node].left_out_by;
        const bool newer = !newest || newest->node_ring.seq < event.node_ring.seq;
        if ((event.members & mask_of(node)) == 0 && newer && covers(event, node)) {
            newest = event;
            check(node, event.where.at);
        }
    }
}

void Lease::on(const DaemonRuns& event) {
    nodes_[event.where.node].runs = event.runs;
    check(event.where.node, event.where.at);
}

void Lease::on(const FilesWritable& event) {
    nodes_[event.where.node].writable_until = event.until;
    check(event.where.node, event.where.at);
}

void Lease::check(std::uint32_t index, Instant now) {
    const Node& node = nodes_[index];
    if (!node.view.quorate || !node.left_out_by ||
        node.view.node_ring.seq > node.left_out_by->node_ring.seq ||
        (!node.runs && now >= node.writable_until) || overridden_.any_of(node.view.members)) {
        return;
    }
    violate(Where{now, index, node.view.where.life}, "Q17",
            std::string(node.runs ? "quorate" : "totemd is paused, and cfsd is writable") +
                " in the ring of " + members_text(node.view.members) + ", although " +
                members_text(node.left_out_by->members) + " have formed the quorate ring " +
                text(node.left_out_by->node_ring));
}

}  // namespace sim
