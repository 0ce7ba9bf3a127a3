#include "cfs/core/replica/epoch.h"

#include <algorithm>

#include "cfs/core/replica/election.h"
#include "cfs/core/replica/invariants.h"
#include "totem/core/check.h"

namespace cfs::replication {

Epoch::Epoch(const Propose& proposal, NodeId proposer, const std::set<NodeId>& members,
             const Point& own, Instant now)
    : proposal_(proposal),
      proposer_(proposer),
      terms_{name_of(proposal, proposer), proposal.succession, name_of(proposal.voting),
             quorum_of(proposal, proposer)},
      origin_(origin_of(proposal, proposer)),
      turns_(terms_.quorum),
      last_activity_(now),
      yields_(std::ranges::count(proposal.yielding, own.state) != 0),
      following_(own == proposal.parent) {
    std::erase_if(terms_.quorum.voters,
                  [&](const Voter& each) { return !members.contains(each.node); });
}

bool Epoch::count_promise(NodeId sender, bool newcomer, Instant now) {
    if (!turns_.synced(sender)) {
        turns_.add_synced(sender);
        last_activity_ = now;
        if (newcomer) {
            newcomers_.push_back(sender);
        }
    }
    if (open_) {
        return false;
    }
    open_ = opens(proposal_, turns_.synced(), newcomers_);
    return open_;
}

void Epoch::become_learner() {
    TOTEM_CHECK(open_ && !is_promised());
    learner_ = true;
}

void Epoch::want_promise() noexcept { promise_ = std::max(promise_, PromiseState::kWanted); }

void Epoch::promise_recorded() {
    TOTEM_CHECK(promise_ == PromiseState::kWanted);
    promise_ = PromiseState::kRecorded;
}

void Epoch::operation_applied(bool fresh) {
    TOTEM_CHECK(following_ && is_promised());
    applied_ += 1;
    if (renewed_ == 0 && fresh) {
        renewed_ = applied_;
    }
    turns_.forget(applied_);
}

void Epoch::state_adopted(std::uint64_t log_index, const Position& position) {
    applied_ = log_index;
    renewed_ = position.epoch == number() ? log_index : 0;
    adopted_ = log_index;
    following_ = true;
    turns_.forget(log_index);
    want_promise();
}

void Epoch::stop_following() {
    turns_.forget(turns_.received());
    following_ = false;
}

// A view of the same name can bring an epoch of the same name, while a batch of the first is out.
void Epoch::batch_stored(std::uint64_t log_index) noexcept {
    if (is_promised()) {
        stored_ = log_index;
        promise_ = PromiseState::kStored;
    }
}

bool Epoch::newcomers_are_synced() const {
    return std::ranges::all_of(newcomers_, [this](NodeId node) { return turns_.synced(node); });
}

std::optional<std::string_view> Epoch::broken_invariant() const {
    return first_broken({
        {open_ || turns_.received() == 0, "an operation was received before the epoch opened"},
        {open_ || !learner_, "a learner follows an epoch that is not open"},
        {applied_ == 0 || promise_ != PromiseState::kNone, "applied without a promise"},
        {handed_over_ == 0 || is_promised(), "an operation went to the store before the promise"},
        {stored_ <= handed_over_ && handed_over_ <= applied_, "stored more than was applied"},
        {applied_ <= turns_.received(), "applied more than was received"},
        {applied_ <= applicable(), "applied an operation that is not ordered"},
        {!following_ || turns_.forgotten() == applied_, "the next operation is not buffered"},
        {renewed_ <= applied_, "renewed by an operation that was not applied"},
    });
}

}  // namespace cfs::replication
