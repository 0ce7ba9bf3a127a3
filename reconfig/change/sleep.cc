#include "reconfig/change/sleep.h"

#include <algorithm>
#include <tuple>

#include "reconfig/change/forecast.h"
#include "totem/core/check.h"

namespace reconfig::change {

namespace {

std::uint32_t extra_votes(const Node& node) {
    return node.votes - std::min(node.votes, node.own_votes.value_or(node.votes));
}

void give_votes(Node& node, std::uint32_t votes) {
    const std::uint32_t own = node.own_votes.value_or(node.votes);
    node.votes = votes;
    node.own_votes = votes == own ? std::nullopt : std::optional(own);
}

// Only going to sleep adds the spare vote, and other requests keep it. So a keeper that lacks it,
// as release 0.5.0 leaves one, writes no file when it boots, perhaps from an old image.
std::uint32_t spare_votes(const Layout& file, const Layout& target, const SleepRequest& request) {
    const Nodes awake = target.awake();
    if (awake.size() != 1 || target.votes_of(target.sleepers()) == 0) {
        return 0;
    }
    const totem::Votes with_new_node{file.votes_of(awake), file.node_votes() + 1};
    return request.sleeps != kNoNode || with_new_node.is_majority(totem::Tie::kLoses) ? 1 : 0;
}

// The cluster once the sleepers of `layout` are off.
Observation awake_only(const Layout& layout, Observation seen) {
    for (const NodeId sleeper : layout.sleepers()) {
        seen.members.erase(sleeper);
    }
    return seen;
}

Nodes awake_but_missing(const Layout& layout, const Observation& seen) {
    return without(layout.awake(), seen.online(layout.ids()));
}

// Whether `voters` keep quorum and can write under `layout`.
Check check_voters(const Layout& layout, const Observation& voters) {
    if (has_quorum(layout, voters)) {
        return check_replicas(layout, voters, kNoNode);
    }
    const Nodes missing = awake_but_missing(layout, voters);
    return Obstacle{missing.empty() && layout.device_votes != 0 ? Obstacle::Kind::kNeedsDevice
                                                                : Obstacle::Kind::kAwakeMissing,
                    missing};
}

Check check_cluster(const Layout& file, const Observation& seen) {
    if (!seen.quorate) {
        return Obstacle{Obstacle::Kind::kNoQuorum, awake_but_missing(file, seen)};
    }
    if (seen.lowered_to != 0) {
        return Obstacle{Obstacle::Kind::kOverride, awake_but_missing(file, seen)};
    }
    return seen.writable ? Check{} : Obstacle{Obstacle::Kind::kReadOnly};
}

// Otherwise the ring has quorum by its device, and its files may be older than an absent node's.
bool has_majority_of_nodes(const Layout& file, const Observation& seen) {
    return file.share_of(seen.online(file.ids())).is_majority(totem::Tie::kLoses);
}

Check check_request(const Layout& file, const Layout& target, const SleepRequest& request,
                    const Observation& seen) {
    if (request.wakes != kNoNode && !seen.members.contains(request.wakes)) {
        return Obstacle{Obstacle::Kind::kNotStarted, {request.wakes}};
    }
    if (request.wakes != kNoNode && !seen.members.at(request.wakes).replica) {
        return Obstacle{Obstacle::Kind::kTooFewReplicas, {request.wakes}};
    }
    if (request.sleeps == kNoNode) {
        const bool alone = file != target && !has_majority_of_nodes(file, seen);
        return blocked_by(Obstacle::Kind::kNotCaughtUp,
                          alone ? without(file.ids(), seen.online(file.ids())) : Nodes{});
    }
    return target.awake().empty() ? Obstacle{Obstacle::Kind::kLastAwake, {request.sleeps}}
                                  : check_voters(target, awake_only(target, seen));
}

// Whether the ring and the files count by the votes of `file`.
Check check_in_force(const Layout& file, std::uint64_t version, const Observation& seen) {
    Nodes behind = not_running(file.ids(), version, seen);
    // Until an epoch has opened with these votes, a write also needs a majority of the last ones.
    if (behind.empty() && has_majority_of_nodes(file, seen) &&
        seen.epoch_votes.value_or(file.node_votes()) != file.node_votes()) {
        behind = {seen.self};
    }
    return blocked_by(Obstacle::Kind::kNotRunning, behind);
}

Layout with_wakers(Layout file, const Layout& target) {
    for (auto& [id, node] : file.nodes) {
        node.asleep = node.asleep && target.nodes.at(id).asleep;
    }
    return file;
}

// A new keeper gets its votes before the old one gives up any.
Layout one_vote_on(const Layout& file, const Layout& target) {
    Layout next = with_wakers(file, target);
    const auto lacks = [&target](const auto& entry) {
        return std::int64_t{target.nodes.at(entry.first).votes} - entry.second.votes;
    };
    auto node = std::ranges::max_element(next.nodes, {}, lacks);
    node = lacks(*node) > 0 ? node : std::ranges::min_element(next.nodes, {}, lacks);
    if (const std::int64_t lack = lacks(*node); lack != 0) {
        give_votes(node->second, lack > 0 ? node->second.votes + 1 : node->second.votes - 1);
    }
    return same_votes(next, target) ? target : next;
}

// A replica may still catch up, but a node that is missing needs the administrator.
Action stop_at(const Obstacle& obstacle) {
    return obstacle.kind == Obstacle::Kind::kTooFewReplicas ? Action{Wait{obstacle}}
                                                            : Refuse{obstacle};
}

Action next_write(const Layout& file, std::uint64_t version, const Layout& target,
                  const Observation& seen) {
    Layout next = one_vote_on(file, target);
    if (!same_votes(file, next)) {
        // Sleepers that still run may count only while votes are added, which makes them needless.
        const bool adds = next.node_votes() > file.node_votes();
        Check check = check_voters(file, seen);
        check = check ? check : check_voters(next, adds ? seen : awake_only(next, seen));
        if (check) {
            // The node wakes even if the keeper must keep its votes for now.
            next = with_wakers(file, target);
        }
        if (check && next == file) {
            return stop_at(*check);
        }
    }
    const Check unready = check_ready(file, version, next, seen);
    return unready ? Action{Wait{*unready}} : Write{Stage::kTarget, next};
}

}  // namespace

Layout sleep_target(const Layout& file, const SleepRequest& request, const Observation& seen) {
    Layout target = file;
    for (auto& [id, node] : target.nodes) {
        give_votes(node, node.own_votes.value_or(node.votes));
        node.asleep = id == request.sleeps || (node.asleep && id != request.wakes);
    }
    const Nodes awake = target.awake();
    // The node of an earlier join may never have started.
    const Nodes voters = request.joining_votes != 0 ? seen.online(awake) : awake;
    const std::uint32_t room = std::max(request.joining_votes, spare_votes(file, target, request));
    const totem::Votes share{target.votes_of(voters), target.node_votes() + room};
    // A device gives one of two nodes its majority.
    if (awake.empty() || target.device_votes != 0 || share.is_majority(totem::Tie::kLoses)) {
        return target;
    }
    const NodeId keeper = std::ranges::max(awake, {}, [&](NodeId id) {
        return std::tuple(id == request.keeper, extra_votes(file.nodes.at(id)),
                          seen.members.contains(id), id == seen.self);
    });
    Node& node = target.nodes.at(keeper);
    give_votes(node, node.votes + static_cast<std::uint32_t>(share.total - 2 * share.held + 1));
    TOTEM_CHECK(target.share_of(awake).is_majority(totem::Tie::kLoses));
    return target;
}

Action next_sleep_action(const Layout& file, std::uint64_t version, const SleepRequest& request,
                         const Observation& seen) {
    TOTEM_CHECK(!file.nodes.empty());
    if (const Check check = check_cluster(file, seen)) {
        return Wait{*check};
    }
    const Layout target = sleep_target(file, request, seen);
    if (const Check check = check_request(file, target, request, seen)) {
        return stop_at(*check);
    }
    if (const Check check = check_in_force(file, version, seen)) {
        return Wait{*check};
    }
    if (file != target) {
        return next_write(file, version, target, seen);
    }
    // After a power cut, the awake nodes must start with these votes.
    const Check unstored = check_stored(file, version, awake_only(file, seen));
    return unstored ? Action{Wait{*unstored}} : Done{};
}

}  // namespace reconfig::change
