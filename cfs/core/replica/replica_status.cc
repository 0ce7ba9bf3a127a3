#include <algorithm>
#include <iterator>

#include "cfs/core/replica/replica_machine.h"

namespace cfs {

namespace {

// The voters for whom `there(node)` is false.
template <typename There>
std::vector<NodeId> missing_voters(const Voting& voting, const There& there) {
    std::vector<NodeId> missing;
    for (const Voter& each : voting.voters) {
        if (!there(each.node)) {
            missing.push_back(each.node);
        }
    }
    return missing;
}

}  // namespace

const char* to_string(Obstacle obstacle) noexcept {
    switch (obstacle) {
        case Obstacle::kNone:
            return "writable";
        case Obstacle::kStarting:
            return "starting";
        case Obstacle::kNoQuorum:
            return "no quorum";
        case Obstacle::kForeign:
            return "another configuration filesystem is on the ring";
        case Obstacle::kExchange:
            return "members are comparing their state";
        case Obstacle::kStalled:
            return "members have not agreed on a common state";
        case Obstacle::kFounding:
            return "a new cluster needs all its nodes online once";
        case Obstacle::kInsufficient:
            return "too few members take part";
        case Obstacle::kBehind:
            return "catching up";
        case Obstacle::kConflict:
            return "members have conflicting histories";
        case Obstacle::kVoting:
            return "members have different votes configured";
        case Obstacle::kEarlierVotes:
            return "votes have changed, and no majority of the previous node list is online";
        case Obstacle::kUnlisted:
            return "this node is not in the node list";
        case Obstacle::kNewer:
            return "a member uses a newer protocol version";
        case Obstacle::kDiskFull:
            return "the disk is full";
        case Obstacle::kStoreFailed:
            return "the store failed";
        case Obstacle::kStopped:
            return "stopped";
        case Obstacle::kEmptyReplica:
            return "too few members have the files; a node with a new database does not count";
        case Obstacle::kDeviceHalf:
            return "this half of the cluster lost quorum or restarted, and may lack recent writes";
    }
    return "unknown";
}

bool Replica::Machine::gate() const {
    return stage_.has_value() && quorate_ && foreign_.empty() && !newer_ && !newer_record_ &&
           nodes_.contains(options_.node);
}

bool Replica::Machine::listed(NodeId node) const { return voting_.listed(node); }

bool Replica::Machine::earlier_votes_waived() const {
    return voting_.lowered() || voting_.voters.size() == 1;
}

bool Replica::Machine::same_votes() const { return epoch_->proposal.voting == voting_; }

// Writers wait for the end of an exchange, which takes a moment. One that a silent member or a disk
// holds up for ever must not hold up whoever only wants to know whether anything can be written.
Obstacle Replica::Machine::with_patience(Obstacle present) const {
    const bool stalled = present == Obstacle::kExchange && exchanging_since_ &&
                         now_ >= *exchanging_since_ + options_.exchange_wait;
    return stalled ? Obstacle::kStalled : present;
}

Obstacle Replica::Machine::obstacle() const { return with_patience(present_obstacle()); }

void Replica::Machine::time_exchange(Obstacle present) {
    if (present != Obstacle::kExchange) {
        exchanging_since_.reset();
        return;
    }
    exchanging_since_ = exchanging_since_.value_or(now_);
    if (const Instant end = *exchanging_since_ + options_.exchange_wait; now_ < end) {
        want(end);
    }
}

Obstacle Replica::Machine::present_obstacle() const {
    switch (phase_) {
        case Phase::kStarting:
            return Obstacle::kStarting;
        case Phase::kDiskFull:
        case Phase::kReloading:
            return Obstacle::kDiskFull;
        case Phase::kFailed:
            return Obstacle::kStoreFailed;
        case Phase::kStopped:
            return Obstacle::kStopped;
        case Phase::kRunning:
            break;
    }
    if (newer_ || newer_record_) {
        return Obstacle::kNewer;
    }
    if (options_.local) {
        return Obstacle::kNone;
    }
    if (!stage_ || !nodes_.contains(options_.node)) {
        return Obstacle::kStarting;
    }
    if (!foreign_.empty()) {
        return Obstacle::kForeign;
    }
    if (!quorate_) {
        // votequorum speaks of a new ring a little after the ring itself.
        const bool fresh = now_ < view_since_ + options_.hello_wait;
        return fresh ? Obstacle::kExchange : Obstacle::kNoQuorum;
    }
    return epoch_ ? epoch_obstacle() : exchange_obstacle();
}

Obstacle Replica::Machine::exchange_obstacle() const {
    if (!stage_->conflict.empty() || !stray_branches().empty()) {
        return Obstacle::kConflict;
    }
    const std::vector<NodeId> nodes(nodes_.begin(), nodes_.end());
    if (!listed(options_.node)) {
        return Obstacle::kUnlisted;
    }
    if (!voting_.sufficient(nodes)) {
        return Obstacle::kInsufficient;
    }
    if (!nodes_missing_from_heard().empty()) {
        return Obstacle::kExchange;
    }
    if (!voting_.sufficient(voters_heard())) {
        return votes_differ(Obstacle::kVoting);
    }
    if (!may_open(voters_heard())) {
        return votes_differ(Obstacle::kEarlierVotes);
    }
    return missing_founders().empty() ? Obstacle::kExchange : Obstacle::kFounding;
}

// New votes reach the members one after the other.
Obstacle Replica::Machine::votes_differ(Obstacle after) const {
    const bool fresh = now_ < stage_->since + options_.votes_wait;
    return fresh ? Obstacle::kExchange : after;
}

Obstacle Replica::Machine::epoch_obstacle() const {
    if (stage_->conflict.contains(options_.node)) {
        return Obstacle::kConflict;
    }
    if (!listed(options_.node)) {
        return Obstacle::kUnlisted;
    }
    if (!same_votes()) {
        // The stage may have begun long ago, and another one is on its way.
        return stage_->restart_wanted ? Obstacle::kExchange : votes_differ(Obstacle::kVoting);
    }
    const bool here = epoch_->turns.synced(options_.node) && epoch_->following;
    if (epoch_->open && here) {
        return Obstacle::kNone;
    }
    return epoch_->following ? Obstacle::kExchange : Obstacle::kBehind;
}

std::vector<NodeId> Replica::Machine::heard_with_other_votes() const {
    std::vector<NodeId> nodes;
    for (const auto& [node, hello] : stage_->heard) {
        if (hello.voting != name_of(voting_)) {
            nodes.push_back(node);
        }
    }
    return nodes;
}

std::vector<NodeId> Replica::Machine::waiting_for(Obstacle obstacle) const {
    std::vector<NodeId> nodes;
    switch (obstacle) {
        case Obstacle::kForeign:
            return foreign_;
        case Obstacle::kConflict:
            nodes.assign(stage_->conflict.begin(), stage_->conflict.end());
            std::ranges::copy(stray_branches(), std::back_inserter(nodes));
            return nodes;
        case Obstacle::kFounding:
            return missing_founders();
        case Obstacle::kEarlierVotes:
            return earlier_binding().missing(voters_heard());
        case Obstacle::kInsufficient:
            return missing_voters(voting_, [&](NodeId node) { return nodes_.contains(node); });
        case Obstacle::kVoting:
            return heard_with_other_votes();
        case Obstacle::kExchange:
        case Obstacle::kStalled:
            if (!epoch_) {
                return nodes_missing_from_heard();
            }
            std::ranges::copy_if(nodes_, std::back_inserter(nodes),
                                 [&](NodeId node) { return !epoch_->turns.synced(node); });
            return nodes;
        case Obstacle::kBehind:
            if (receiver_) {
                nodes.push_back(receiver_->donor());
            }
            return nodes;
        default:
            return nodes;
    }
}

// Since when there is this obstacle, and when that may change by time alone.
void Replica::Machine::time_obstacle(Status& next) {
    const bool same = status_.since && next.obstacle == status_.obstacle;
    next.since = same ? status_.since : now_;
    if (view_ && !quorate_ && now_ < view_since_ + options_.hello_wait) {
        want(view_since_ + options_.hello_wait);  // obstacle() changes its mind then
    }
    if (stage_ && now_ < stage_->since + options_.votes_wait) {
        want(stage_->since + options_.votes_wait);  // and then
    }
    const bool moving = next.obstacle == Obstacle::kExchange ||
                        next.obstacle == Obstacle::kStalled || next.obstacle == Obstacle::kBehind;
    next.until = next.obstacle == Obstacle::kDiskFull ? probe_at_ : moving ? until_ : std::nullopt;
}

void Replica::Machine::describe_epoch(Status& next) const {
    const Turns& turns = epoch_->turns;
    next.epoch = epoch_->proposal.epoch;
    next.override_epoch = epoch_->proposal.voting.lowered();
    next.synced = turns.synced();
    next.lagging = turns.lagging();
    next.absent = missing_voters(voting_, [&](NodeId node) { return turns.synced(node); });
}

void Replica::Machine::update_status() {
    const Obstacle present = present_obstacle();
    time_exchange(present);
    Status next;
    next.obstacle = with_patience(present);
    next.waiting_for = waiting_for(next.obstacle);
    next.local = options_.local;
    if (next.obstacle != Obstacle::kNone) {
        time_obstacle(next);
    }
    if (epoch_ && epoch_->open) {
        describe_epoch(next);
    }
    if (view_) {
        next.members.assign(nodes_.begin(), nodes_.end());
    }
    if (!(next == status_)) {
        status_ = std::move(next);
        out_->status_changed = true;
    }
}

}  // namespace cfs
