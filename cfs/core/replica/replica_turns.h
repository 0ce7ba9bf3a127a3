// The turns of one epoch: operations in the order of their delivery, what each synced member has
// said of them, and what follows from that: which turns are ordered, which are durable.
//
// It knows nothing of messages, states or stores; time only for one thing: who has kept others
// waiting for too long is lagging, and is not waited for until it has caught up.
//
// Source: docs/internals/replication.md, "The life of an epoch" 5 and 6.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "cfs/core/replica/messages.h"
#include "cfs/core/replica/voting.h"
#include "cfs/core/tree/types.h"
#include "totem/core/types.h"

namespace cfs {

// on_disks() <= on_half() <= durable() <= ordered() <= received(), and each of them only grows.
class Turns {
  public:
    struct Turn {
        std::uint64_t number = 0;  // from 1
        OperationId id;
        std::vector<std::byte> operation;
    };

    Turns() = default;
    explicit Turns(Voting voting) : voting_(std::move(voting)) {}

    // Has promised the epoch: from here on its word counts.
    void add_synced(NodeId node);
    [[nodiscard]] bool synced(NodeId node) const { return members_.contains(node); }
    [[nodiscard]] std::vector<NodeId> synced() const;  // ascending
    [[nodiscard]] std::size_t synced_count() const noexcept { return members_.size(); }
    // The synced members that have reported progress, and so have the parent. Ascending.
    [[nodiscard]] std::vector<NodeId> reporting() const;
    // Whether the other members that are not lagging, and have received so much, are a replica
    // quorum.
    [[nodiscard]] bool sufficient_without(NodeId node, std::uint64_t received) const;
    // Whether `node` and the members that have stored so much are a replica quorum.
    [[nodiscard]] bool sufficient_with(NodeId node, std::uint64_t durable) const;

    // The next turn.
    void receive(const OperationId& id, Bytes operation);
    [[nodiscard]] std::uint64_t received() const noexcept { return received_; }
    [[nodiscard]] std::uint64_t chain() const noexcept { return chain_; }

    // Null when it was forgotten or has not come.
    [[nodiscard]] const Turn* find(std::uint64_t number) const;
    // Turns up to `number` are not needed any more.
    void forget(std::uint64_t number);
    [[nodiscard]] std::uint64_t forgotten() const noexcept { return received_ - held_.size(); }
    [[nodiscard]] std::size_t held_bytes() const noexcept { return held_bytes_; }

    // What a synced member said. Words about an order other than this member's count nothing.
    void on_progress(NodeId node, const Progress& progress);
    // The member has sent the turns after `before`. That counts as its report of them, but never
    // helps to order an earlier turn, which it may lack.
    void count_as_sent(NodeId node, std::uint64_t before);
    // Up to here a sufficient set has received what this member has received.
    [[nodiscard]] std::uint64_t ordered() const noexcept { return ordered_; }
    // Up to here a sufficient set has it on its disks or in its backlogs.
    [[nodiscard]] std::uint64_t durable() const noexcept { return durable_; }
    // Up to here a sufficient set has it on its disks.
    [[nodiscard]] std::uint64_t on_disks() const noexcept { return on_disks_; }
    // Up to here it is durable, and on the disks of a sufficient set or of half of all votes.
    [[nodiscard]] std::uint64_t on_half() const noexcept { return on_half_; }
    // The members that show this turn, and whose disks lack it. Ascending.
    [[nodiscard]] std::vector<NodeId> showing_unsynced(std::uint64_t number) const;

    // Brings who is lagging up to date. `changes` gets who began or ended to lag.
    struct LagChange {
        NodeId node = totem::kNoNode;
        bool lagging = false;
    };
    void look(totem::Instant now, totem::Duration wait, std::vector<LagChange>& changes);
    // When look() has something to do next, if nothing is said until then.
    [[nodiscard]] std::optional<totem::Instant> next_look(totem::Duration wait) const;
    [[nodiscard]] bool lagging(NodeId node) const;
    [[nodiscard]] std::vector<NodeId> lagging() const;  // ascending
    // Durable at a sufficient set, and shown by every synced member that is waited for.
    [[nodiscard]] bool settled(std::uint64_t number) const;

    // For invariants. These count the votes anew, by other code than ordered() and durable() do.
    [[nodiscard]] bool quorum_has_received(std::uint64_t number) const {
        return quorum_has(&Standing::received, number);
    }
    [[nodiscard]] bool quorum_has_stored(std::uint64_t number) const {
        return quorum_has(&Standing::durable, number);
    }
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const;

  private:
    struct Standing {
        std::uint64_t received = 0;  // with this member's chain
        std::uint64_t durable = 0;
        std::uint64_t on_disk = 0;
        std::uint64_t shown = 0;
        bool lagging = false;
        bool reported = false;
    };
    // When turns became durable.
    struct Mark {
        std::uint64_t number = 0;
        totem::Instant since;
    };

    [[nodiscard]] std::optional<std::uint64_t> chain_at(std::uint64_t number) const;
    [[nodiscard]] std::uint64_t sufficient_at(std::uint64_t Standing::*what) const;
    [[nodiscard]] bool quorum_has(std::uint64_t Standing::*what, std::uint64_t number) const;
    void update_on_half();
    void drop_settled_marks();

    Voting voting_;
    std::map<NodeId, Standing> members_;
    std::deque<Turn> held_;
    std::size_t held_bytes_ = 0;
    std::deque<std::uint64_t> chains_;  // after each of the last turns
    std::uint64_t received_ = 0;
    std::uint64_t chain_ = 0;
    std::uint64_t ordered_ = 0;
    std::uint64_t durable_ = 0;
    std::uint64_t on_disks_ = 0;
    std::uint64_t on_half_ = 0;
    std::uint64_t marked_ = 0;
    std::deque<Mark> marks_;  // ascending
};

}  // namespace cfs
