// DiskWaits: decides whether a change that is durable in backlogs still waits for the disks.
//
// It waits until a replica quorum of disks has it, however long that takes. The exceptions are the
// rows of one table, and the first row whose time has come ends the wait with success.
//
// Source: docs/internals/replication.md, "When a write is acknowledged", which shows that table.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/disk_watch.h"
#include "cfs/core/replica/ha_services.h"
#include "cfs/core/replica/lock_tries.h"
#include "cfs/core/replica/migrations.h"

namespace cfs::replication {

// A call whose operation has taken effect.
struct WaitingCall {
    const Record* record = nullptr;
    std::uint64_t turn = 0;  // the log index of the open epoch that the disks must reach
    Instant since;           // when it was made
    std::uint32_t process = 0;
    bool abandoned = false;              // its caller has been killed
    bool temporary = false;              // as in Submit
    bool saves = false;                  // it empties a file, or writes to one that it has emptied
    std::optional<Instant> first_try{};  // see LockTries
};

class DiskWaits {
  public:
    struct Facts;
    struct Case {
        std::string_view change;
        std::string_view wait;
        std::string_view reason;
        // When the wait ends; absent if the row is not about this call.
        std::optional<Instant> (*ends)(const Facts&);
    };
    [[nodiscard]] static std::span<const Case> cases();

    DiskWaits(Context& context, DiskWatch& disks)
        : context_(&context), disks_(&disks), ha_(context.self()) {}

    // Notes a request before it is sent. Returns its WaitingCall::first_try.
    std::optional<Instant> note(const Submit& request, const TreeView& tree);
    // An operation has taken effect on `tree`. `process` has asked for it on this node, or is 0.
    void note(const Record& record, std::uint32_t process, const TreeView& tree);
    void note(const LookedUp& input) { migrations_.note_lookup(input.process, context_->now()); }

    // `turns` are those of the open epoch. The replica wakes when a row's time comes.
    [[nodiscard]] bool waits(const WaitingCall& call, const Turns& turns) const;
    [[nodiscard]] const Migrations& migrations() const noexcept { return migrations_; }

  private:
    Context* context_;
    DiskWatch* disks_;
    HaServices ha_;
    LockTries tries_;
    Migrations migrations_;
    bool asked_ = false;  // by any caller, ever
};

}  // namespace cfs::replication
