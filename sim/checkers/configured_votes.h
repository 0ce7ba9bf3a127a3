// ConfiguredVotes: which corosync.conf each node has loaded, for the quorum checkers.
//
// A node announces its own votes, some time after its reload. So once votes have been edited, only
// bounds are known for what another node counts.
#pragma once

#include <algorithm>
#include <set>
#include <vector>

#include "sim/model/quorum_rules.h"
#include "sim/trace/quorum_record.h"

namespace sim {

class ConfiguredVotes {
  public:
    explicit ConfiguredVotes(const Options& options)
        : configs_(options.nodes, first_config(options)),
          most_(options.votes),
          least_(options.votes),
          highest_total_(std::max(first_config(options).total(), options.quorum.expected_votes)),
          two_node_(options.two_node),
          tie_breaker_(options.quorum.tie_breaker.on()) {}

    void on(const ConfigLoaded& event) {
        ClusterConfig& loaded = configs_[event.where.node];
        if (event.config.version == loaded.version + 1 && votes_moved(loaded, event.config) > 1) {
            large_edits_.insert(event.config.version);
        }
        loaded = event.config;
        const NodeMask self = mask_of(event.where.node);
        restored_ = event.restored ? restored_ | self : restored_ & ~self;
        edited_ = edited_ || event.config.version > 1;
        highest_total_ =
            std::max({highest_total_, event.config.total(), event.config.expected_in_cmap});
        for (std::uint32_t node = 0; node < configs_.size(); ++node) {
            most_.give(node, std::max(most_.of(node), event.config.votes.of(node)));
            least_.give(node, std::min(least_.of(node), event.config.votes.of(node)));
        }
    }

    void on(const QuorumInput& event) {
        if (event.kind == QuorumInput::Kind::kOwnVotes) {
            const std::uint32_t node = event.where.node;
            most_.give(node, std::max(most_.of(node), event.value));
            least_.give(node, std::min(least_.of(node), event.value));
            highest_total_ =
                std::max(highest_total_, at_most(node, of(node).listed) + of(node).device_votes);
            edited_ = set_at_run_time_ = true;
        }
    }

    [[nodiscard]] const ClusterConfig& of(std::uint32_t node) const { return configs_[node]; }
    // The votes that `node` may count for `members`, without a device.
    [[nodiscard]] std::uint32_t at_most(std::uint32_t node, NodeMask members) const {
        return most_.of_all(members & of(node).listed);
    }
    [[nodiscard]] std::uint32_t at_least(std::uint32_t node, NodeMask members) const {
        return least_.of_all(members & of(node).listed);
    }
    [[nodiscard]] std::uint32_t highest_total() const noexcept { return highest_total_; }
    [[nodiscard]] bool edited() const noexcept { return edited_; }
    [[nodiscard]] bool set_at_run_time() const noexcept { return set_at_run_time_; }
    // Whether the node needs less than a majority of the votes in its own file or in `other`'s.
    [[nodiscard]] bool lowered(const QuorumView& view, std::uint32_t other) const {
        const std::uint32_t total = std::max(of(view.where.node).total(), of(other).total());
        return view.expected < total || (two_node_ && view.expected <= 2);
    }
    // Whether the files of two nodes may each give a side quorum (properties.md, "What the lease
    // does not cover").
    [[nodiscard]] bool allow_two_sides(std::uint32_t a, std::uint32_t b) const {
        const ClusterConfig& own = of(a);
        const ClusterConfig& theirs = of(b);
        const auto [older, newer] = std::minmax(own.version, theirs.version);
        // Two edits of one version have missed each other.
        const auto missed = large_edits_.lower_bound(std::min(older + 1, newer));
        const bool large = missed != large_edits_.end() && *missed <= newer;
        return ((own.rival || theirs.rival) && !own.same_votes(theirs)) ||
               ((large || runs_restored_file(older, newer)) && votes_moved(own, theirs) > 1) ||
               is_last_beside_removed(a, b) || is_last_beside_removed(b, a);
    }
    // Each member announces the votes of its own file, and they take another file one by one.
    [[nodiscard]] bool allow_two_sides(const QuorumView& ring, std::uint32_t other) const {
        for (std::uint32_t member = 0; member < configs_.size(); ++member) {
            const NodeMask self = mask_of(member) & ring.members;
            if (of(member).votes_of(self) > of(ring.where.node).votes_of(self) &&
                allow_two_sides(member, other)) {
                return true;
            }
        }
        return allow_two_sides(ring.where.node, other);
    }

  private:
    // Such a node has taken back its part in the later edits. K9 says when it may gain quorum.
    [[nodiscard]] bool runs_restored_file(std::uint32_t from, std::uint32_t below) const {
        for (std::uint32_t node = 0; node < configs_.size(); ++node) {
            if ((restored_ & mask_of(node)) != 0 && of(node).version >= from &&
                of(node).version < below) {
                return true;
            }
        }
        return false;
    }
    // The only node of a file needs no quorum by the former votes. So a removed half that has
    // started with its old file can win the tie beside it.
    [[nodiscard]] bool is_last_beside_removed(std::uint32_t last, std::uint32_t removed) const {
        return tie_breaker_ && of(last).listed == mask_of(last) &&
               of(removed).version < of(last).version &&
               2 * of(removed).votes_of(~mask_of(last)) == of(removed).total();
    }
    [[nodiscard]] std::uint32_t votes_moved(const ClusterConfig& from,
                                            const ClusterConfig& to) const {
        std::uint32_t moved = from.device_votes == to.device_votes ? 0 : 1;
        for (std::uint32_t node = 0; node < configs_.size(); ++node) {
            const std::uint32_t before = from.votes_of(mask_of(node));
            const std::uint32_t after = to.votes_of(mask_of(node));
            moved += std::max(before, after) - std::min(before, after);
        }
        return moved;
    }

    std::vector<ClusterConfig> configs_;
    Votes most_;
    Votes least_;
    std::uint32_t highest_total_;
    bool two_node_;
    bool tie_breaker_;
    bool edited_ = false;
    bool set_at_run_time_ = false;
    NodeMask restored_ = 0;                // they run a file from an image
    std::set<std::uint32_t> large_edits_;  // the versions that moved more than one vote
};

}  // namespace sim
