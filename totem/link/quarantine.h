// Quarantine: the peers that stay out of the ring because their breaks have starved it.
//
// Each short return of such a peer would start a ring that cannot finish, and so stop all nodes.
// A break is blamed on the peer only while this node has contact with a quorum. So the node
// behind the faulty line quarantines no peer, and neither do stalls of the whole network.
#pragma once

#include <span>
#include <vector>

#include "totem/core/invariant_table.h"
#include "totem/link/contact_table.h"
#include "totem/link/progress.h"
#include "totem/link/quorum_test.h"

namespace totem::link {

class Quarantine {
  public:
    // All must outlive this.
    Quarantine(Instant now, const Settings& settings, ContactTable& table, const QuorumTest& votes)
        : settings_(&settings), table_(&table), votes_(&votes), served_at_(now) {}

    // By its own measure, or by that of a node of the steady quorum. If one member quarantined the
    // peer and another did not, they would admit and exclude it in turn.
    [[nodiscard]] bool applies(Instant now, const Contact& contact) const;

    // `members` are those of the ring, ascending.
    void on_token(Instant now, const Progress::Visit& visit, std::span<const NodeId> members);
    // In each round. Blames the peers for their breaks, and traces the quarantines that have begun
    // or ended; there are none unless `in_force`. That includes this node's own, by the others.
    void tick(Instant now, bool in_force, std::vector<Trace>& traces);
    // Marks the peers that were quarantined at the last report.
    [[nodiscard]] std::vector<ContactStatus> marked(std::vector<ContactStatus> peers) const;
    [[nodiscard]] const BrokenInvariant& broken() const noexcept { return broken_; }

  private:
    void judge(Instant now, const Contact& contact, Duration passed);
    [[nodiscard]] bool has_hidden_break(Instant now, const Contact& contact) const;
    [[nodiscard]] Steadiness::Break find_break(Instant now, const Contact& contact) const;
    void report(NodeId node, bool quarantined, std::vector<Trace>& traces);
    [[nodiscard]] bool finds_unsteady(Instant now, const Contact& contact) const;
    // The other nodes that are not quarantined, and silent for at most `silence`; none if they lack
    // quorum. They need not be members: a ring that `contact` keeps from forming admits none.
    // Their own last break has been over for `since_break`.
    [[nodiscard]] std::vector<NodeId> steady_quorum(Instant now, const Contact& contact,
                                                    Duration silence,
                                                    Duration since_break = {}) const;

    const Settings* settings_;
    ContactTable* table_;
    const QuorumTest* votes_;
    Progress progress_;
    Instant served_at_;  // when a ring with quorum last served, to within a round
    Instant ticked_at_{};
    std::vector<NodeId> reported_;  // ascending
    BrokenInvariant broken_;
};

}  // namespace totem::link
