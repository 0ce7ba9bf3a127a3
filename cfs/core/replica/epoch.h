// Epoch: the proposal that counts in the current exchange round, and how far this replica is in it.
//
// Its fields change only through the transitions below. broken_invariant() and StepInvariants check
// what is stated beside them. docs/internals/replication.md has the terms.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/messages.h"
#include "cfs/core/replica/replica_turns.h"

namespace cfs::replication {

class Epoch {
  public:
    // This replica's promise. It only moves forward.
    enum class PromiseState : std::uint8_t {
        kNone,
        kWanted,    // it goes into the next batch
        kRecorded,  // it is in the promise record, on its way to the disk
        kStored,
    };

    // `members`: of the view. `own`: this replica's state when the proposal is delivered.
    Epoch(const Propose& proposal, NodeId proposer, const std::set<NodeId>& members,
          const Point& own, Instant now);

    [[nodiscard]] const Propose& proposal() const noexcept { return proposal_; }
    [[nodiscard]] std::uint64_t number() const noexcept { return proposal_.epoch; }
    [[nodiscard]] EpochName name() const noexcept { return terms_.name; }
    [[nodiscard]] NodeId proposer() const noexcept { return proposer_; }
    [[nodiscard]] const EpochTerms& terms() const noexcept { return terms_; }
    [[nodiscard]] EpochName origin() const noexcept { return origin_; }
    // The delivered operations and the members' reports. Turns keeps its own invariants.
    [[nodiscard]] Turns& turns() noexcept { return turns_; }
    [[nodiscard]] const Turns& turns() const noexcept { return turns_; }

    [[nodiscard]] bool is_open() const noexcept { return open_; }
    [[nodiscard]] Instant last_activity() const noexcept { return last_activity_; }
    [[nodiscard]] bool yields() const noexcept { return yields_; }
    [[nodiscard]] bool is_learner() const noexcept { return learner_; }
    [[nodiscard]] bool keeps_newcomers() const noexcept { return keeps_newcomers_; }
    [[nodiscard]] PromiseState promise() const noexcept { return promise_; }
    [[nodiscard]] bool is_promised() const noexcept { return promise_ >= PromiseState::kRecorded; }
    [[nodiscard]] bool is_following() const noexcept { return following_; }
    [[nodiscard]] std::uint64_t applied() const noexcept { return applied_; }
    [[nodiscard]] std::uint64_t handed_over() const noexcept { return handed_over_; }
    [[nodiscard]] std::uint64_t stored() const noexcept { return stored_; }
    [[nodiscard]] std::uint64_t renewed() const noexcept { return renewed_; }
    // The log index up to which operations are ordered, here or by a donor.
    [[nodiscard]] std::uint64_t applicable() const { return std::max(turns_.ordered(), adopted_); }
    [[nodiscard]] bool newcomers_are_synced() const;

    // ---- opening ------------------------------------------------------------------------------
    // Counts a delivered promise. Returns whether it opens the epoch.
    bool count_promise(NodeId sender, bool newcomer, Instant now);
    void note_activity(Instant now) noexcept { last_activity_ = now; }
    void keep_newcomers() noexcept { keeps_newcomers_ = true; }

    // ---- this replica's promise ---------------------------------------------------------------
    // Needs an open epoch that this replica has not promised.
    void become_learner();
    void want_promise() noexcept;
    // Needs PromiseState::kWanted.
    void promise_recorded();

    // ---- this replica's state -----------------------------------------------------------------
    // The next operation was applied. `fresh`: it was no retry.
    void operation_applied(bool fresh);
    // The state was replaced by one at `position`, with the operations up to `log_index`.
    void state_adopted(std::uint64_t log_index, const Position& position);
    // Drops the buffered operations. Only a state transfer lets the replica follow again.
    void stop_following();
    // Everything applied so far is in a batch for the store.
    void batch_handed_over() noexcept { handed_over_ = applied_; }
    // A batch with the promise and the operations up to `log_index` is durable.
    void batch_stored(std::uint64_t log_index) noexcept;
    // The store is idle, and what was applied since the last batch changed nothing.
    void nothing_to_store() noexcept { stored_ = handed_over_ = applied_; }

    // The first invariant that does not hold; absent if all do.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const;

  private:
    Propose proposal_;
    NodeId proposer_;
    EpochTerms terms_;
    EpochName origin_;
    Turns turns_;
    // The members that promised with a new database. All of them are synced.
    std::vector<NodeId> newcomers_;
    // They stay newcomers, since the parent may lack writes that they have lost.
    bool keeps_newcomers_ = false;
    // The synced members are a replica quorum. Before that, no operation is received.
    bool open_ = false;
    // When the epoch last came nearer to opening.
    Instant last_activity_;
    // This replica's history has lost against the parent.
    bool yields_;
    // This replica follows the epoch, but does not agree with its votes. It stores its promise and
    // never sends it, so it counts for nothing. Implies open_.
    bool learner_ = false;
    // Past kNone if applied_ > 0, and past kWanted if handed_over_ > 0.
    PromiseState promise_ = PromiseState::kNone;
    // The state is the parent with the operations up to applied_. turns_ then holds all later ones.
    bool following_;
    // Log indexes: stored_ <= handed_over_ <= applied_ <= turns_.received().
    std::uint64_t applied_ = 0;
    std::uint64_t handed_over_ = 0;
    std::uint64_t stored_ = 0;
    // The first log index at which the state has an operation of this epoch, or 0. <= applied_.
    std::uint64_t renewed_ = 0;
    // The log index of the last state that was adopted, or 0.
    std::uint64_t adopted_ = 0;
};

// The parts of a replica share it. It is absent until a proposal is delivered.
using CurrentEpoch = std::optional<Epoch>;

}  // namespace cfs::replication
