// Proposer: decides when the exchange has waited long enough, and proposes the epoch if this
// replica's history wins or the winners before it stay silent.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cfs/core/replica/automatic_override.h"
#include "cfs/core/replica/exchange.h"

namespace cfs::replication {

// With files_follow_quorum, the epochs of a ring are numbered from this multiple of its number.
inline constexpr std::uint64_t kEpochsPerRingNumber = 1000;

class Proposer {
  public:
    Proposer(Context& context, const Group& group, const Storage& storage, Exchange& exchange,
             const AutomaticOverride& automatic)
        : context_(&context),
          group_(&group),
          storage_(&storage),
          exchange_(&exchange),
          override_(&automatic) {}

    void begin_round() { round_ = {}; }
    // While the round has no proposal.
    void step();

    // The members' Hellos have been waited for, and they show a conflict that is not decided.
    [[nodiscard]] bool in_conflict() const noexcept { return round_.conflict; }
    // The nodes that a bare half still waits for.
    [[nodiscard]] std::vector<NodeId> awaited_by_half() const;
    // Of the last proposal that it has sent.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const { return broken_; }

  private:
    struct Round {
        std::optional<Instant> ready_since;
        std::set<NodeId> named;  // as silent, each once
        Resend proposal;
        bool conflict = false;
        bool conflict_logged = false;
    };

    [[nodiscard]] totem::Duration wait_for_hellos() const;
    [[nodiscard]] bool must_override() const;
    [[nodiscard]] bool ready();
    void log_conflict();
    void name_silent(const std::vector<NodeId>& nodes, const std::string& why);
    void propose(const std::vector<NodeId>& silent);

    Context* context_;
    const Group* group_;
    const Storage* storage_;
    Exchange* exchange_;
    const AutomaticOverride* override_;
    Round round_;
    std::optional<std::string_view> broken_;
};

}  // namespace cfs::replication
