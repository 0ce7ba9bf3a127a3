// PendingOperations: operations submitted on this node that have no reply yet, in the order of
// submission. Each new epoch resends them under their original ids.
//
// Source: docs/internals/replication.md, "Not writable, and why".
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "cfs/core/replica/time_limit.h"
#include "cfs/core/tree/history.h"
#include "cfs/core/tree/operation.h"
#include "cfs/core/tree/tree.h"
#include "cfs/core/tree/types.h"
#include "totem/core/types.h"

namespace cfs {

struct PendingOperation {
    std::optional<std::uint64_t> ticket;  // absent: this replica's own, nobody waits for it
    OperationId id;
    std::vector<std::byte> operation;
    totem::Instant since;                       // when it was asked for
    bool sent = false;                          // ever: from then on it may happen
    std::optional<totem::Instant> out;          // when it was sent in this epoch
    std::uint64_t turn = 0;                     // of this epoch; 0: not delivered in it
    std::optional<Outcome> outcome;             // applied in this epoch
    bool forgotten = false;                     // too old to tell what became of it
    bool earlier = false;                       // it was an earlier epoch that had it first
    std::uint64_t caller = 0;                   // as in Submit
    bool abandoned = false;                     // its caller has ended
    std::vector<std::byte> stand_in;            // of a Put: sent while a member cannot read that
    std::uint32_t process = 0;                  // as in Submit
    bool temporary = false;                     // likewise
    std::uint64_t save = 0;                     // likewise
    bool empties = false;                       // it truncates a file to nothing
    std::optional<totem::Instant> first_try{};  // of a lock that its process has tried before
    bool awaits_disks = false;  // in this epoch, it is durable only if backlogs count
    Record record{};            // with `outcome`, unless it is forgotten; the history may be soon
    replication::TimeLimit limit{};
};

class PendingOperations {
  public:
    [[nodiscard]] bool empty() const noexcept { return pending_.empty(); }
    [[nodiscard]] std::size_t size() const noexcept { return pending_.size(); }
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

    void add(PendingOperation pending);
    // By the number of its operation; null when it was answered.
    [[nodiscard]] PendingOperation* find(std::uint64_t number);
    [[nodiscard]] std::deque<PendingOperation>& all() noexcept { return pending_; }
    [[nodiscard]] const std::deque<PendingOperation>& all() const noexcept { return pending_; }

    // Another epoch: all is to be sent again.
    void begin_epoch();

    // Takes out those that `gone(pending)` is true for, calling `taken(pending)` in order.
    template <typename Gone, typename Taken>
    void take_if(const Gone& gone, const Taken& taken) {
        if (std::ranges::none_of(pending_, gone)) {
            return;
        }
        std::deque<PendingOperation> kept;
        for (PendingOperation& pending : pending_) {
            if (gone(pending)) {
                bytes_ -= pending.operation.size();
                taken(pending);
            } else {
                kept.push_back(std::move(pending));
            }
        }
        pending_ = std::move(kept);
    }

  private:
    std::deque<PendingOperation> pending_;  // ascending by number
    std::size_t bytes_ = 0;
};

}  // namespace cfs
