// Quarantine: the peers that stay out of the ring because contact with them keeps breaking.
//
// Each short return of such a peer would start a ring that cannot finish, and so stop all nodes.
// A break is blamed on the peer only while this node has contact with a quorum. So the node
// behind the faulty line quarantines no peer, and neither do stalls of the whole network.
#pragma once

#include <vector>

#include "totem/core/codec.h"
#include "totem/link/contact_table.h"
#include "totem/link/quorum_test.h"

namespace totem::link {

class Quarantine {
  public:
    // All must outlive this.
    Quarantine(const Settings& settings, ContactTable& table, const QuorumTest& votes)
        : settings_(&settings), table_(&table), votes_(&votes) {}

    // By its own measure, or by that of a node of the steady quorum. If one member quarantined the
    // peer and another did not, they would admit and exclude it in turn.
    [[nodiscard]] bool applies(Instant now, const Contact& contact) const;
    // A peer accuses a member that quarantines it. If this node does not do so too, it must
    // still side with the member. True: `frame` is such a join.
    [[nodiscard]] bool accuses_steady_node(Instant now, const Contact& sender, Bytes frame) const;

    // In each round. Charges the peers for their breaks, and traces the quarantines that have begun
    // or ended; there are none unless `in_force`. That includes this node's own, by the others.
    void tick(Instant now, bool in_force, std::vector<Trace>& traces);
    // Marks the peers that were quarantined at the last report.
    [[nodiscard]] std::vector<ContactStatus> marked(std::vector<ContactStatus> peers) const;

  private:
    [[nodiscard]] bool finds_unsteady(Instant now, const Contact& contact) const;
    // The nodes that can blame `contact`, and are silent for at most `silence`; none if they lack
    // quorum. They need not be members: a ring that `contact` keeps from forming admits none.
    // Their own last break has been over for `since_break`.
    [[nodiscard]] std::vector<NodeId> steady_quorum(Instant now, const Contact& contact,
                                                    Duration silence,
                                                    Duration since_break = {}) const;

    const Settings* settings_;
    ContactTable* table_;
    const QuorumTest* votes_;
    Instant ticked_at_{};
    std::vector<NodeId> reported_;  // ascending
};

}  // namespace totem::link
