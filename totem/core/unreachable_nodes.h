// Nodes that pass tokens and joins but not messages, such as one behind a port with a small MTU.
//
// Such a node agrees on every membership, so without a back-off it would rejoin at once and stall
// the next ring too. See docs/internals/protocol.md, "Fail to receive".
#pragma once

#include "totem/core/codec.h"
#include "totem/core/deaf_nodes.h"
#include "totem/core/hash.h"
#include "totem/core/node_list.h"

namespace totem {

// The members to exclude after `stuck` has held the aru down, or none. The token cannot tell a
// member that does not receive from a sender that reaches nobody, but the entries of the next
// commit token can: they divide its ring into those that lack the message and those that hold it.
// The smaller side is excluded, and in a tie the one that lacks it.
[[nodiscard]] NodeList nodes_to_exclude(const CommitToken& commit, NodeId stuck, bool in_recovery);

class UnreachableNodes {
  public:
    // On each token visit: the member that lacks a message which this node holds, or kNoNode.
    void set_lagging(NodeId node) { lagging_ = node; }
    // corosync excludes itself without asking who else lacks the message. If this node lacks it
    // too, the fault may be the sender's.
    void on_join(const Join& join);
    // This node stays in the ring, and `nodes` are about to be excluded from it.
    void suspect(const NodeList& nodes);
    // Starts or extends the back-off for each suspect that is not among `members`.
    void ring_installed(const NodeList& members, Instant now, Duration consensus);

    [[nodiscard]] bool ignores(NodeId node, Instant now) const {
        return back_off_.leave_alone(node, now);
    }
    void hash(Hasher& hasher) const;

  private:
    NodeId lagging_ = kNoNode;
    NodeList suspects_;  // since the last ring was installed
    // From the first exclusion on, so that the others can finish synchronising their services.
    DeafNodes back_off_{/*at_once=*/true};
};

}  // namespace totem
