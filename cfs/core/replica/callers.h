// Callers: the operations submitted on this node. It queues, sends, answers and gives them up.
#pragma once

#include <cstdint>
#include <vector>

#include "cfs/core/replica/disk_waits.h"
#include "cfs/core/replica/pending_operations.h"
#include "cfs/core/replica/replica_gathering.h"
#include "cfs/core/replica/saves.h"
#include "cfs/core/replica/storage.h"
#include "cfs/core/replica/write_hold.h"

namespace cfs::replication {

class Callers {
  public:
    Callers(Context& context, Storage& storage, const Publisher& publisher, CurrentEpoch& epoch,
            const WriteHold& hold, DiskWaits& waits)
        : context_(&context),
          storage_(&storage),
          publisher_(&publisher),
          epoch_(&epoch),
          hold_(&hold),
          waits_(&waits),
          saves_(context, waits) {}

    void submit(const Submit& input, Obstacle obstacle);
    void await(const AwaitSave& input) { saves_.await(input); }
    // An operation of the replica itself. No caller waits for it, so it may be dropped.
    void submit_own(const Change& change, std::uint64_t time);
    // See CallerGone. What is on its way in this epoch may still get its result.
    void abandon(std::uint64_t caller);
    void drop_abandoned();

    // A caller has just been answered, and its next operation has not been sent.
    [[nodiscard]] bool expects_caller() const { return gathering_.expects_caller(context_->now()); }

    // Before the epoch is dropped.
    void end_epoch();
    void delivered(const OperationId& id, std::uint64_t turn);
    void applied(const Turns::Turn& turn, const Applied& applied);
    // The adopted state includes the epoch's operations up to this log index.
    void adopted(std::uint64_t turn);

    // This replica's history has lost with this version. Another node with it must not win later.
    void outvoted(std::uint64_t version) { lost_version_ = version; }

    // Answers what is durable: in local mode, or in an open epoch with quorum.
    void answer_durable();
    // For a writable replica in a group.
    void submit_bookkeeping();
    void send(bool all_read_put);

    // Fails what has waited too long for the ring, and what cannot be sent because of the obstacle.
    void fail_overdue(Obstacle obstacle);
    // Fails all. What was sent is uncertain; the rest gets the obstacle's refusal.
    void fail_all(Obstacle obstacle);
    [[nodiscard]] bool awaits_results() const;

    // The highest log index of this epoch whose operation was answered as done.
    [[nodiscard]] std::uint64_t acknowledged() const noexcept { return acknowledged_; }
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const;

  private:
    [[nodiscard]] bool lets_callers_wait(Obstacle obstacle) const;
    [[nodiscard]] bool is_busy() const;
    [[nodiscard]] PendingOperation make(const Change& change, std::uint64_t time);
    [[nodiscard]] PendingOperation* find(const OperationId& id);
    [[nodiscard]] std::optional<Unlock> unlock_for(const Change& change) const;
    void skip_used_numbers();
    void apply_local(PendingOperation& pending);
    [[nodiscard]] Instant send_time(const PendingOperation& pending, std::size_t bytes) const;
    [[nodiscard]] std::vector<PendingOperation*> due_to_send();
    [[nodiscard]] bool is_durable(const PendingOperation& pending) const;
    [[nodiscard]] std::uint64_t turn_to_sync(const PendingOperation& pending) const;
    [[nodiscard]] bool waits_for_disks(const PendingOperation& pending) const;
    [[nodiscard]] bool is_held_up_by_disks(const PendingOperation& pending) const;
    void answer(const PendingOperation& pending, Refusal refusal, Outcome outcome = {});

    Context* context_;
    Storage* storage_;
    const Publisher* publisher_;
    CurrentEpoch* epoch_;
    const WriteHold* hold_;
    DiskWaits* waits_;
    Saves saves_;
    PendingOperations pending_;
    Gathering gathering_;
    std::uint64_t number_ = 0;          // of the last operation
    std::uint64_t last_delivered_ = 0;  // the number of an operation of this node
    Instant last_delivered_at_;
    bool parts_discarded_ = false;
    std::uint64_t lost_version_ = 0;  // until the tree has passed it
    std::uint64_t raise_ = 0;         // the number of this epoch's RaiseVersion; 0: none
    bool renewal_asked_ = false;      // in this epoch
    std::uint64_t acknowledged_ = 0;
    bool acknowledged_earlier_ = false;  // in this epoch, an operation that an earlier one ordered
};

}  // namespace cfs::replication
