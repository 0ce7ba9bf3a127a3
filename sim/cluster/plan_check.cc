#include "sim/cluster/plan_check.h"

#include <algorithm>
#include <variant>

namespace sim {

namespace {

bool has_majority_in(const ClusterConfig& file, NodeMask nodes) {
    return 2 * (file.votes_of(nodes) + file.device_votes) > file.total();
}

std::uint32_t own_votes_in(const ClusterConfig& file, std::uint32_t node) {
    return (file.keepers & mask_of(node)) != 0 ? file.own_votes.of(node) : file.votes.of(node);
}

const char* wrong_new_votes(const PlanTruth& truth) {
    const ClusterConfig& from = truth.from;
    const ClusterConfig& to = truth.to;
    const NodeMask voters = truth.members | ~from.listed;
    const std::uint32_t votes = to.votes_of(voters) + to.device_votes;
    const bool others_off = truth.off != 0 && (to.listed & ~truth.members & ~truth.off) == 0;
    if (!truth.overridden && !others_off &&
        2 * votes + (truth.half_suffices ? 1 : 0) <= to.total()) {
        return "wrote a file by which the members have no quorum";
    }
    if ((truth.behind & to.listed) != 0 &&
        2 * to.votes_of(voters & ~truth.behind) < to.node_votes()) {
        return "wrote a file by which the synced replicas cannot write";
    }
    if ((to.listed & ~from.listed & ~truth.in_tree) != 0 && truth.outdated != 0) {
        return "listed a node before all members ran the last change";
    }
    const bool durable = 2 * from.votes_of(truth.stored) > from.node_votes() ||
                         (from.listed & truth.members & ~truth.stored) == 0;
    return durable ? nullptr : "changed the votes before a majority had stored the last change";
}

const char* wrong_moved_vote(const PlanTruth& truth) {
    const ClusterConfig& from = truth.from;
    const ClusterConfig& to = truth.to;
    if (2 * from.votes_of(truth.stored) <= from.total()) {
        return "moved a vote before a majority had stored the last file";
    }
    if (!truth.epoch_open) {
        return "moved a vote before an epoch had opened with the last ones";
    }
    // A sleeper may be switched off at any time.
    const NodeMask voters = truth.members & (to.total() < from.total() ? ~to.asleep : to.listed);
    if (!has_majority_in(to, voters)) {
        return "moved a vote that the members need for a majority";
    }
    return 2 * to.votes_of(voters & ~truth.behind) < to.total()
               ? "moved a vote that the synced replicas need for a majority"
               : nullptr;
}

}  // namespace

const char* wrong_decision(const reconfig::change::Action& action, const PlanTruth& truth) {
    const ClusterConfig& from = truth.from;
    const ClusterConfig& to = truth.to;
    const NodeMask staying = from.listed & to.listed;
    if (std::holds_alternative<reconfig::change::Refuse>(action)) {
        const bool harmless = truth.quorate && (staying & ~truth.members) == 0 &&
                              2 * from.votes_of(staying) > from.total() &&
                              2 * to.votes_of(staying) > to.total();
        return harmless ? "refused a change although all nodes that stay are members" : nullptr;
    }
    if (std::holds_alternative<reconfig::change::Done>(action)) {
        if (staying != to.listed && truth.outdated != 0) {
            return "started a node that a member does not list yet";
        }
        return (truth.outdated & ~truth.behind) != 0 ? "ended before a synced member ran the file"
                                                     : nullptr;
    }
    if (std::holds_alternative<reconfig::change::SetExpected>(action)) {
        return (staying & ~truth.members & ~truth.off) != 0 && !truth.was_overridden
                   ? "lowered the expected votes while a node that stays may run elsewhere"
                   : nullptr;
    }
    const bool new_votes =
        std::holds_alternative<reconfig::change::Write>(action) && !from.same_votes(to);
    return new_votes ? wrong_new_votes(truth) : nullptr;
}

const char* wrong_sleep_step(const PlanTruth& truth) {
    const ClusterConfig& from = truth.from;
    const ClusterConfig& to = truth.to;
    std::uint32_t moved = 0;
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if (own_votes_in(from, node) != own_votes_in(to, node)) {
            return "changed a node's own votes";
        }
        const std::uint32_t before = from.votes.of(node);
        moved += std::max(before, to.votes.of(node)) - std::min(before, to.votes.of(node));
    }
    if (moved > 1) {
        return "moved several votes with one file";
    }
    if (truth.overridden) {
        return "wrote a file under an override";
    }
    if (truth.outdated != 0) {
        return "wrote a file before all members ran the last one";
    }
    if ((from.asleep & ~to.asleep & (~truth.members | truth.behind)) != 0) {
        return "woke a node that has not caught up";
    }
    if ((to.asleep & ~from.asleep) != 0 && !has_majority_in(to, truth.members & ~to.asleep)) {
        return "marked a sleeper that the awake members need for a majority";
    }
    return moved == 0 ? nullptr : wrong_moved_vote(truth);
}

const char* wrong_sleep_result(const PlanTruth& truth, NodeMask sleeper) {
    const ClusterConfig& file = truth.from;
    const NodeMask awake = file.listed & ~file.asleep;
    if ((file.asleep & sleeper) == 0 || !has_majority_in(file, truth.stored & awake)) {
        return "may be switched off before the awake nodes have stored their majority";
    }
    if (file.device_votes != 0) {
        return file.keepers != 0 ? "made a keeper beside a quorum device" : nullptr;
    }
    const std::uint32_t asleep = file.votes_of(file.asleep);
    const std::uint32_t needed = asleep + (count_of(awake) == 1 && asleep != 0 ? 2 : 1);
    if (file.votes_of(awake) < needed) {
        return "left a node that is awake alone without a spare vote";
    }
    const bool fewest =
        file.keepers == 0 || (file.votes_of(awake) == needed && count_of(file.keepers) == 1 &&
                              (file.keepers & file.asleep) == 0);
    return fewest ? nullptr : "left more extra votes than the awake nodes need";
}

}  // namespace sim
