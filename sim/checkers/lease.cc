#include "sim/checkers/lease.h"

#include <cstdint>
#include <string>

#include "sim/model/profile.h"

namespace sim {

Lease::Lease(Findings& findings, const Options& options)
    : Checker("lease", findings),
      options_(options),
      votes_(options),
      known_(options),
      overridden_(options.nodes),
      totemds_(options.networks.link_layer),
      needs_fencing_(needs_fencing(options, first_config(options))),
      nodes_(options.nodes) {}

void Lease::on(const Started& event) {
    overridden_.on(event);
    const NodeMask self = mask_of(event.where.node);
    totemds_ = runs_totemd(options_, event.where.node, event.where.life) ? totemds_ | self
                                                                         : totemds_ & ~self;
    Node& node = nodes_[event.where.node];
    node.view = {};
    node.left_out_by = {};
    node.started_at = event.where.at;
    node.had_device_vote = false;
}

void Lease::on(const ConfigLoaded& event) {
    const std::uint32_t node = event.where.node;
    const bool new_votes = !votes_.of(node).same_votes(event.config);
    votes_.on(event);
    known_.on(event);
    needs_fencing_ = needs_fencing_ || needs_fencing(options_, event.config);
    // A ring that has quorum by an override gains it anew by the votes that it edits meanwhile.
    const bool overridden = overridden_.any_of(nodes_[node].view.members);
    for (auto& by : nodes_[node].left_out_by) {
        if (new_votes && overridden && by && has_ended(*by, node)) {
            by.reset();
        }
    }
}

void Lease::on(const QuorumInput& event) {
    votes_.on(event);
    known_.on(event);
    overridden_.on(event);
    Node& node = nodes_[event.where.node];
    if (event.kind == QuorumInput::Kind::kDeviceVote && event.value == 1) {
        node.had_device_vote = true;
    } else if (event.kind == QuorumInput::Kind::kClockJump) {
        node.jump_matters_until = event.where.at + longest_grant();
    }
}

const char* Lease::cause_of_two_sides(const QuorumView& view, std::uint32_t other) const {
    if (votes_.allow_two_sides(view, other)) {
        return "files with other votes";
    }
    if (known_.falls_short(view.where.node)) {
        return "votes that a node does not know of";
    }
    if (!votes_.lowered(view, other)) {
        // The tie-breaker lets a half keep the quorum that an override gave it. Of an odd number of
        // votes, the smaller half relies on wait_for_all, which an override of the larger one ends.
        const std::uint32_t votes = votes_.of(view.where.node).votes_of(view.members);
        const bool by_tie = options_.quorum.tie_breaker.on() &&
                            (votes == view.expected / 2 || votes == (view.expected + 1) / 2);
        return by_tie && overridden_.any_of(view.members) ? "an override" : nullptr;
    }
    if (needs_fencing_) {
        return "an option that needs fencing";
    }
    return overridden_.any_of(view.members) ? "an override" : nullptr;
}

const char* Lease::excuse(const QuorumView& ring, std::uint32_t node) const {
    const NodeMask both = ring.members | nodes_[node].view.members;
    if (options_.networks.detection.count() == 0 || (both & ~totemds_) != 0) {
        return "a ring without fast exclusion";
    }
    const auto rate = [this](std::uint32_t of) {
        return std::int64_t{1'000'000} + options_.clock_ppm.at(of);
    };
    const std::uint32_t reporter = ring.where.node;
    const ClusterConfig& own = votes_.of(node);
    for (std::uint32_t member = 0; member < options_.nodes; ++member) {
        const bool faulty_clock = rate(member) * 10 >= rate(node) * 11 ||
                                  ring.where.at < nodes_[member].jump_matters_until;
        if ((ring.members & mask_of(member)) != 0 && faulty_clock) {
            return "a faulty clock";
        }
    }
    const NodeMask rest = nodes_[node].view.members & ~ring.members;
    const bool by_device = (nodes_[reporter].had_device_vote &&
                            2 * votes_.at_least(reporter, ring.members) <= ring.highest_expected) ||
                           (nodes_[node].had_device_vote && 2 * own.votes_of(rest) <= own.total() &&
                            2 * (own.votes_of(rest) + own.device_votes) > own.total());
    return by_device ? "a quorum device" : nullptr;
}

// A ring of one may not have waited, and a member that has just started has forgotten its grants.
const char* Lease::excuse_by_votes(const Exclusion& by, std::uint32_t index, Instant now) const {
    const QuorumView& view = nodes_[index].view;
    NodeMask grantors = view.members & ~by.ring.members;
    for (std::uint32_t member = 0; member < options_.nodes; ++member) {
        const bool alone = by.ring.members == mask_of(member);
        if (now < (alone ? by.ring.where.at : nodes_[member].started_at) + longest_grant()) {
            grantors |= view.members & mask_of(member);
        }
    }
    // A tie-breaker's half is rounded down.
    const std::uint32_t half = (view.expected + (options_.quorum.tie_breaker.on() ? 0 : 1)) / 2;
    if (votes_.at_most(index, grantors) + votes_.of(index).device_votes < half) {
        return nullptr;
    }
    return by.cause != nullptr ? by.cause : cause_of_two_sides(view, by.ring.where.node);
}

// Each running node counts once for each ring that leaves it out.
void Lease::leave_out(const QuorumView& ring, std::uint32_t index) {
    Node& node = nodes_[index];
    const char* const why = excuse(ring, index);
    const Exclusion by{ring, cause_of_two_sides(ring, index)};
    if (node.view.members != 0 && node.counted_ring < ring.node_ring.seq) {
        node.counted_ring = ring.node_ring.seq;
        applies("Q17", why != nullptr ? why : excuse_by_votes(by, index, ring.where.at));
    }
    auto& newest = node.left_out_by.at(by.cause == nullptr ? 0 : 1);
    if (why == nullptr && (!newest || newest->ring.node_ring.seq < ring.node_ring.seq)) {
        newest = by;
        check(index, ring.where.at);
    }
}

bool Lease::has_ended(const Exclusion& by, std::uint32_t node) const {
    for (std::uint32_t member = 0; member < options_.nodes; ++member) {
        const QuorumView& view = nodes_[member].view;
        if ((by.ring.members & mask_of(member)) != 0 && view.quorate &&
            (by.cause != nullptr || cause_of_two_sides(view, node) == nullptr)) {
            return false;
        }
    }
    return votes_.edited();
}

void Lease::on(const QuorumView& event) {
    overridden_.on(event, votes_.of(event.where.node).listed);
    known_.on(event);
    Node& self = nodes_[event.where.node];
    // An older ring may gain quorum by new votes, once the newer one has ended its own. If
    // that goes on under an override, it is judged as an exclusion with that cause.
    for (auto& by : self.left_out_by) {
        if (event.quorate && !self.view.quorate && by && has_ended(*by, event.where.node)) {
            by.reset();
        }
    }
    self.view = event;
    check(event.where.node, event.where.at);
    if (!event.quorate || event.synchronising) {
        return;
    }
    for (std::uint32_t node = 0; node < options_.nodes; ++node) {
        if ((event.members & mask_of(node)) == 0) {
            leave_out(event, node);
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

void Lease::on(const FileStatus& event) {
    Node& node = nodes_[event.where.node];
    node.files_ring = node.view.node_ring;
}

void Lease::check(std::uint32_t index, Instant now) {
    const Node& node = nodes_[index];
    // A cfsd that is still in an earlier ring, which needed no lease, has yet to read of this one.
    const bool unread = node.writable_until == Instant::max() &&
                        node.files_ring.value_or(node.view.node_ring) != node.view.node_ring;
    if (!node.view.quorate || (!node.runs && (now >= node.writable_until || unread))) {
        return;
    }
    for (const auto& by : node.left_out_by) {
        if (by && node.view.node_ring.seq <= by->ring.node_ring.seq &&
            excuse_by_votes(*by, index, now) == nullptr) {
            violate(Where{now, index, node.view.where.life}, "Q17",
                    std::string(node.runs ? "quorate" : "totemd is paused, and cfsd is writable") +
                        " in the ring of " + members_text(node.view.members) + ", although " +
                        members_text(by->ring.members) + " have formed the quorate ring " +
                        text(by->ring.node_ring));
        }
    }
}

}  // namespace sim
