// When the members of a ring confirm the corosync.conf that they run, and when they force it.
#pragma once

#include <optional>
#include <vector>

#include "reconfig/rejoin/peers.h"
#include "reconfig/rejoin/setup.h"
#include "totem/core/votes.h"

namespace reconfig::rejoin {

struct Candidate {
    const Setup& setup;
    const Standing& own;
    const std::optional<Confirmed>& previous;
    // The ring had a majority by confirmed votes when this node loaded the file, and ever since.
    // A loss of quorum by the file's own removal of the device does not count, nor one that leaves
    // a sealed ring its members and the device's vote.
    bool loaded_in_majority = false;
    bool rolled_back = false;  // this node has confirmed a later file before
};

// Whether the running file is confirmed now. It is if the ring members that have stored it
//  - have a majority of the previous confirmed file's votes, so that no rival can have one; or
//  - have half of them in a ring that has kept its majority, and would win a tie there; or
//  - are all the nodes that a forced file lists. That counts only for nodes of the same fork.
// Only those of them with the latest previous file decide. If none has one, the running file takes
// its place.
[[nodiscard]] bool is_confirmed(const Candidate& file, const RingState& ring, const Peers& peers);
// Whether several members run it without confirming it: a whole quorate ring, or all listed nodes.
// A lone node forces only an edit of votes by hand, with which it has quorum.
[[nodiscard]] bool is_forced(const Candidate& file, const RingState& ring, const Peers& peers);
// Whether the members that have stored it have a majority of `votes`.
[[nodiscard]] bool has_majority_of(const Confirmed& votes, const Candidate& file,
                                   const RingState& ring, const Peers& peers);

// With auto_tie_breaker, the votes of the previous confirmed file, while the running file has other
// votes and is a draft. Empty if only other nodes know them, as on a node that was just
// added.
[[nodiscard]] std::optional<votequorum::FormerVotes::Table> former_votes(const Candidate& file,
                                                                         const Peers& peers);

// The votes that `nodes` have in `file`. Those of its quorum device count only in the total.
[[nodiscard]] totem::Votes share_of(const std::vector<NodeId>& nodes, const Confirmed& file);

[[nodiscard]] Confirmed record_of(const Setup& setup, const FileId& file);
// Of its node ids and votes, and those of its device. Never 0.
[[nodiscard]] std::uint64_t votes_digest(const Confirmed& file);

}  // namespace reconfig::rejoin
