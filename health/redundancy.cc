#include "health/redundancy.h"

#include <algorithm>
#include <tuple>

#include "health/checks.h"
#include "health/problems.h"
#include "health/timeline.h"
#include "totem/core/votes.h"

namespace health {

namespace {

totem::Votes share(std::int64_t held, std::int64_t total) {
    return {static_cast<std::uint64_t>(held), static_cast<std::uint64_t>(total)};
}

// A ring, with the rules of votequorum and of cfsd applied to it. It assumes that the quorum device
// votes for the nodes that stay, as it does when the others are off.
class Survivors {
  public:
    // The present members.
    explicit Survivors(const Facts& facts) : votes_(facts.votes), files_(!facts.replicas.empty()) {
        for (const NodeFacts& node : facts.nodes) {
            all_votes_ += node.votes;
            if (node.member) {
                members_.push_back({node.id, node.votes, node.device, up_to_date(facts, node.id)});
            }
        }
    }

    // The same cluster with everything up that is not asleep.
    [[nodiscard]] static Survivors whole(const Facts& facts) {
        Survivors all(facts);
        all.members_.clear();
        for (const NodeFacts& node : facts.nodes) {
            if (node.member || !node.asleep) {
                all.members_.push_back({node.id, node.votes, Device::kVotes, true});
            }
        }
        if (facts.votes.configured != 0) {
            all.votes_.expected = std::max(facts.votes.configured, facts.votes.listed);
            const auto majority =
                totem::Votes::majority_of(static_cast<std::uint64_t>(all.votes_.expected));
            all.votes_.needed = facts.votes.two_node ? 1 : static_cast<std::int64_t>(majority);
        }
        return all;
    }

    void remove(NodeId node) {
        std::erase_if(members_, [node](const Member& member) { return member.id == node; });
    }

    void lose_device() {
        for (Member& member : members_) {
            member.device = Device::kNoVote;
        }
    }

    [[nodiscard]] std::int64_t votes() const {
        return sum(false) + (device_votes() ? votes_.device : 0);
    }

    [[nodiscard]] bool quorate() const {
        const bool wins_tie =
            votes_.tie_breaker && share(votes(), votes_.expected).is_half() && has_tie_break(false);
        return !members_.empty() && (!votes_.counted || votes() >= votes_.needed || wins_tie);
    }

    // See "Votes" in docs/admin/cfsd.md.
    [[nodiscard]] bool writable() const {
        const std::int64_t in_force =
            std::min(all_votes_, std::max<std::int64_t>(votes_.expected - votes_.device, 1));
        const bool wins_tie = votes_.device == 0 ? votes_.two_node || has_tie_break(true)
                                                 : device_votes() && lacking().empty();
        return !files_ || share(sum(true), in_force).is_majority(totem::tie_wins_if(wins_tie));
    }

    [[nodiscard]] Nodes lacking() const {
        Nodes nodes;
        for (const Member& member : members_) {
            if (files_ && !member.replica) {
                nodes.push_back(member.id);
            }
        }
        return nodes;
    }

    // How many members may fail, whichever they are, before quorum or else writing ends.
    [[nodiscard]] std::int64_t spare(bool for_writes) const {
        Survivors rest = *this;
        std::ranges::sort(rest.members_, {}, [&](const Member& member) {
            return std::tuple(for_writes && member.replica, member.votes,
                              member.device == Device::kVotes, member.id == votes_.tie_break);
        });
        std::int64_t count = 0;
        for (; !rest.members_.empty(); ++count) {
            rest.members_.pop_back();
            if (!rest.quorate() || (for_writes && !rest.writable())) {
                break;
            }
        }
        return count;
    }
    [[nodiscard]] std::int64_t spare() const { return std::min(spare(false), spare(true)); }

  private:
    struct Member {
        NodeId id = kNoNode;
        std::int64_t votes = 0;
        Device device{};
        bool replica = false;  // its cfsd is up to date
    };

    // A member that could not be asked counts, since another finding says so already.
    static bool up_to_date(const Facts& facts, NodeId node) {
        const auto found = std::ranges::find(facts.replicas, node, &ReplicaFacts::node);
        if (found == facts.replicas.end()) {
            return true;
        }
        const ReplicaFacts& own = facts.replicas.front();
        const bool too_old_to_answer =
            found->presence == Presence::kDown && contains(own.members, node);
        // cfsd notices a full disk only at its next write.
        constexpr std::int64_t kRoomForAWrite = std::int64_t{2} << 20U;
        const bool full = std::ranges::any_of(facts.disks, [node](const DiskFacts& disk) {
            return disk.node == node && disk.has_database && disk.free < kRoomForAWrite;
        });
        return !full && ((found->reason == "none" && !found->local) || too_old_to_answer) &&
               !contains(own.lagging, node);
    }

    [[nodiscard]] std::int64_t sum(bool replicas) const {
        std::int64_t votes = 0;
        for (const Member& member : members_) {
            votes += member.replica || !replicas ? member.votes : 0;
        }
        return votes;
    }

    [[nodiscard]] bool has_tie_break(bool as_replica) const {
        return std::ranges::any_of(members_, [&](const Member& member) {
            return member.id == votes_.tie_break && (member.replica || !as_replica);
        });
    }

    [[nodiscard]] bool device_votes() const {
        return !members_.empty() && std::ranges::all_of(members_, [](const Member& member) {
            return member.device == Device::kVotes;
        });
    }

    VoteFacts votes_;
    bool files_;
    std::int64_t all_votes_ = 0;  // of the nodes
    std::vector<Member> members_;
};

bool in_exchange(const Facts& facts) {
    return std::ranges::count(facts.replicas, "exchange", &ReplicaFacts::reason) != 0;
}

void check_failures(const Facts& facts, std::vector<Finding>& warnings) {
    const Survivors now(facts);
    const bool judge_writes = now.writable() && !in_exchange(facts);
    const std::int64_t spare = judge_writes ? now.spare() : now.spare(false);
    const std::int64_t whole = Survivors::whole(facts).spare();
    if (spare >= whole) {
        return;
    }
    Finding finding{.cause = Cause::kLowRedundancy, .nodes = facts.missing(), .variant = "quorum"};
    if (spare < now.spare(false)) {
        finding.variant = "writes";
        for (const NodeId node : now.lacking()) {
            insert(finding.nodes, node);
        }
    }
    if (spare > 0) {
        finding.variant = "fewer";
    }
    if (finding.nodes.empty()) {
        finding.nodes = {facts.self};
        finding.variant = facts.votes.device != 0 ? "device" : "votes";
    }
    finding.readings = {{facts.self, spare, whole}};
    warnings.push_back(finding);
}

void check_networks(const Facts& facts, std::vector<Finding>& warnings) {
    for (const NodeId peer : facts.members()) {
        auto paths = Timeline(facts.present).all<Path>({facts.self, peer});
        const std::size_t networks = paths.size();
        std::erase_if(paths, [](const Path* path) {
            return path->state != PathState::kUp && path->state != PathState::kDegraded;
        });
        if (networks > 1 && paths.size() == 1) {
            merge(warnings, {.cause = Cause::kLastNetwork,
                             .nodes = {peer},
                             .others = {facts.self},
                             .detail = std::to_string(paths.front()->network.value_or(0))});
        }
    }
}

// With another member that reaches both ends, frames would take that way.
bool is_only_relay(const Facts& facts, NodeId node) {
    const auto found = explain_problems(facts.records, {facts.members(), {}, facts.present});
    std::vector<Event> events;
    for (const Finding& finding : found) {
        events.insert(events.end(), finding.evidence.begin(), finding.evidence.end());
    }
    Nodes cut;
    bool relays = false;
    for (const Event& event : events) {
        if (const auto* relay = event.as<Relay>()) {
            insert(cut, relay->node);
            insert(cut, relay->peer);
            relays = relays || relay->via == node;
        }
    }
    return relays && std::ranges::all_of(facts.members(), [&](NodeId member) {
               return member == node || contains(cut, member);
           });
}

}  // namespace

std::vector<Finding> lost_redundancy(const Facts& facts) {
    std::vector<Finding> warnings;
    if (facts.ring != Presence::kRunning || !facts.votes.quorate) {
        return warnings;
    }
    if (facts.votes.counted) {
        check_failures(facts, warnings);
    }
    check_networks(facts, warnings);
    return warnings;
}

Outlook outlook_without(const Facts& facts, NodeId node) {
    using Result = Outlook::Result;
    if (facts.ring != Presence::kRunning) {
        return {Result::kUnknown};
    }
    Survivors rest(facts);
    rest.remove(node);
    if (node == facts.device.qnetd_node) {
        rest.lose_device();
    }
    if (!facts.votes.quorate || !rest.quorate()) {
        return {Result::kLosesQuorum, rest.votes()};
    }
    if (!facts.replicas.empty() && facts.replicas.size() < facts.members().size()) {
        return {Result::kUnknown};
    }
    if (!rest.writable()) {
        return {Result::kLosesWrites, rest.votes(), rest.lacking()};
    }
    if (!contains(facts.members(), node)) {
        return {Result::kAway, rest.votes()};
    }
    if (is_only_relay(facts, node)) {
        return {Result::kSplitsRing, rest.votes()};
    }
    Nodes unsteady = unsteady_members(facts);
    std::erase(unsteady, node);
    Survivors steady = rest;
    for (const NodeId member : unsteady) {
        steady.remove(member);
    }
    return steady.quorate() && steady.writable()
               ? Outlook{Result::kSafe, rest.votes()}
               : Outlook{Result::kUnsteady, rest.votes(), unsteady};
}

}  // namespace health
