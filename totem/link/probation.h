// Probation: decides when this node stays out of the ring because it would hold the others up.
//
// The node decides for itself, as in Lifeguard (Dadgar et al., 2018): only it can see that it is
// late with every peer, and so the others need not agree on a back-off. It stays out only while a
// peer reports that the rest are quorate without it. Trouble of the whole network therefore
// removes nobody. Proxmox's HA resets a node that cannot write for 60 s, so the node also returns
// after 15 s whatever its contact, and then takes part for a while.
#pragma once

#include <optional>
#include <vector>

#include "totem/core/trace.h"
#include "totem/link/contact_table.h"

namespace totem::link {

class Probation {
  public:
    // Both must outlive the probation.
    Probation(const Settings& settings, ContactTable& table)
        : settings_(&settings), table_(&table) {}

    // This node has lost contact with all members at once.
    void on_isolated(Instant now, std::vector<Trace>& traces);
    // In each round. Without `allowed`, the node does not stay out.
    void review(Instant now, bool allowed, std::vector<Trace>& traces);

    [[nodiscard]] Withdrawal withdrawal() const noexcept { return withdrawal_; }

  private:
    // What the peers in contact look like from here.
    struct Survey {
        bool all_poor = true;
        bool any_good = false;
        bool any_answers = false;
        bool any_steady = false;
    };

    [[nodiscard]] Survey survey(Instant now) const;
    void withdraw(Instant now, Withdrawal reason, std::vector<Trace>& traces);
    void trace_peers(std::vector<Trace>& traces);

    const Settings* settings_;
    ContactTable* table_;
    Withdrawal withdrawal_ = Withdrawal::kNone;
    Duration hold_{};  // good contact must last this long before the node returns
    Instant return_by_{};
    Instant stays_until_{};  // after a return
    std::optional<Instant> good_since_;
    std::optional<Instant> needed_since_;  // peers answer, and none is steady
    std::optional<Instant> returned_at_;
    int isolations_ = 0;  // in a row, each soon after the one before
    Instant isolated_at_{};
    std::vector<NodeId> withdrawn_peers_;  // as last traced; ascending
};

}  // namespace totem::link
