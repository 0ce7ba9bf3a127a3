// AutomaticOverride: with files_follow_quorum, decides when the replicas of a quorate ring go on
// without a replica quorum, and when they try for one again.
//
// Source: docs/internals/replication.md, "The automatic override".
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "cfs/core/replica/exchange.h"

namespace cfs::replication {

class AutomaticOverride {
  public:
    AutomaticOverride(Context& context, const Group& group, const Storage& storage,
                      Exchange& exchange)
        : context_(&context), group_(&group), storage_(&storage), exchange_(&exchange) {}

    // In each step, before the proposer.
    void step(const CurrentEpoch& epoch);
    void view_changed() { regular_failed_ = false; }
    void left_group();

    // The ring has been quorate without a replica quorum for long enough.
    [[nodiscard]] bool is_due() const;
    // It is due, every member agrees, and no silent member can have gone on without this one.
    [[nodiscard]] bool is_allowed() const;
    // In this view, members that looked like a replica quorum have not opened their epoch.
    [[nodiscard]] bool regular_failed() const noexcept { return regular_failed_; }
    // Disks as slow as this one would have finished at least `by` ago.
    [[nodiscard]] bool others_are_late(totem::Duration by);

    // Of the last step.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const { return broken_; }
    // Of an automatic override that is about to be proposed.
    [[nodiscard]] std::optional<std::string_view> broken_by(const Propose& proposal) const;

  private:
    // What the invariants have seen up to the last step. It decides nothing.
    struct Seen {
        std::optional<Instant> worked_at;  // a replica quorum's last work, or the first step
        bool counts = false;               // the replica could act, with the option and no pmxcfs
        std::optional<std::uint64_t> durable;  // if it could, in an epoch that is no such override
        totem::Duration waited{};
        totem::Duration alone{};
    };

    void watch(const CurrentEpoch& epoch);
    void check(const CurrentEpoch& epoch);
    [[nodiscard]] bool all_agree() const;
    [[nodiscard]] bool has_replica_quorum(const Epoch& epoch) const;
    [[nodiscard]] totem::Duration take_time_since(std::optional<Instant>& from) const;
    void count_time_alone(bool open);
    void watch_own_disk(bool awaited);
    void watch_open_epoch(const Epoch& epoch);
    void watch_proposal(const Epoch& epoch);

    Context* context_;
    const Group* group_;
    const Storage* storage_;
    Exchange* exchange_;
    // Time without quorum since the ring last had another node, or an epoch was open. It joins
    // waited_ only when the two together make the override due.
    totem::Duration alone_{};
    std::optional<Instant> alone_until_;  // present while that time runs
    // Time with quorum since a replica quorum last did its work. A loss of quorum only pauses it.
    totem::Duration waited_{};
    std::optional<Instant> counted_until_;            // present while that time runs
    std::pair<EpochName, std::uint64_t> progress_{};  // the epoch, and its last durable log index
    std::optional<Instant> own_disk_since_;  // present while the epoch waits for this disk too
    Instant others_due_{};                   // disks as slow as this one may need until then
    std::optional<Instant> ends_at_;         // of the override, once a replica quorum is back
    bool regular_failed_ = false;
    std::vector<NodeId> known_;  // synced in this replica's last epoch before the override
    Seen seen_;
    std::optional<std::string_view> broken_;
};

}  // namespace cfs::replication
