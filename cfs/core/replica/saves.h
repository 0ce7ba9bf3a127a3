// Saves: the files that were overwritten in place and are not on the disks yet, and the calls of
// close and fsync that wait for them. The steps of a save are answered from backlogs, so these
// calls are what makes it safe. They send no operation.
//
// Source: docs/internals/replication.md, "When a write is acknowledged".
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "cfs/core/replica/disk_waits.h"
#include "cfs/core/replica/epoch.h"
#include "cfs/core/replica/time_limit.h"

namespace cfs::replication {

class Saves {
  public:
    Saves(Context& context, const DiskWaits& waits) : context_(&context), waits_(&waits) {}

    // A step of `save` was answered, and is safe once the disks have reached `turn`.
    void note(std::uint64_t save, const Record& step, std::uint64_t turn);
    // Whether the history has lost an answered step, so that later ones would mix two contents.
    [[nodiscard]] bool is_lost(std::uint64_t save, const History& history) const;

    void await(const AwaitSave& input);
    void abandon(std::uint64_t caller);
    void end_epoch();
    // In an open epoch with quorum.
    void answer_safe(const Epoch& epoch, const History& history);
    // A step of an earlier epoch is safe only behind an operation of this one.
    [[nodiscard]] bool need_renewal() const;
    void fail_overdue(bool writable, std::chrono::milliseconds limit);
    void fail_all();

  private:
    struct LastStep {
        Record record;
        std::uint64_t turn = 0;  // 0: an earlier epoch has answered it
    };
    struct Waiter {
        AwaitSave call;
        Instant since;
        TimeLimit limit;
        bool abandoned = false;
    };

    [[nodiscard]] bool answers(const Waiter& waiter, const Epoch& epoch, const History& history);
    void reply(const AwaitSave& call, Refusal refusal, Errno error = Errno::kOk);

    Context* context_;
    const DiskWaits* waits_;
    std::map<std::uint64_t, LastStep> unsafe_;  // by Submit::save
    std::vector<Waiter> waiters_;
};

}  // namespace cfs::replication
