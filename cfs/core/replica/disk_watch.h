// DiskWatch: for how long a replica quorum of disks has lacked an operation, whose disks those are,
// and whether disks with half of all votes are far ahead of the others.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/replica_turns.h"

namespace cfs::replication {

class DiskWatch {
  public:
    explicit DiskWatch(Context& context) : context_(&context) {}

    // After each step in an open epoch with quorum.
    void follow(const Turns& turns);
    // After any other step, and with the end of an epoch.
    void reset();
    // A file was emptied. Backlogs keep that from their disks for a while, which are not slow.
    void note_truncation() { truncated_at_ = context_->now(); }

    [[nodiscard]] Instant behind_since() const { return mark_ ? mark_->since : context_->now(); }
    // No replica quorum of disks has an operation that half of them has had for 0.5 s.
    [[nodiscard]] bool half_is_enough() const noexcept { return half_ahead_ != 0; }
    // As Status::slow_disks and Status::disks_left_out.
    [[nodiscard]] const std::vector<NodeId>& slow() const noexcept { return slow_.nodes; }
    [[nodiscard]] const std::vector<NodeId>& left_out() const noexcept { return left_out_.nodes; }

  private:
    struct Mark {
        std::uint64_t turn = 0;
        Instant since;
    };
    struct Named {
        std::vector<NodeId> nodes;
        Instant until;
    };

    void follow_half(const Turns& turns);
    // From when on a disk is to blame for a wait that began `since`.
    [[nodiscard]] Instant blamed_from(Instant since) const;
    // Names the disks that lack `turn`. With 0, the last names stay for a while.
    void name(Named& named, const Turns& turns, std::uint64_t turn);

    Context* context_;
    std::optional<Mark> mark_;
    std::vector<Mark> on_half_;     // ascending: when Turns::on_half() grew beyond on_disks()
    std::uint64_t half_ahead_ = 0;  // the last of those that is old enough; 0: none
    Instant half_ahead_since_;
    std::optional<Instant> truncated_at_;
    Named slow_;
    Named left_out_;
};

}  // namespace cfs::replication
