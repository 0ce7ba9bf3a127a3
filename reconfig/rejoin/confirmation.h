// When a corosync.conf counts as confirmed, and the record of the last one that did.
//
// Confirmed versions order the files of a cluster. An edit under an override is not confirmed, so
// no node with a majority takes it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "reconfig/rejoin/peers.h"
#include "reconfig/rejoin/setup.h"

namespace totem::rejoin {

struct Candidate {
    const Setup& setup;
    const Standing& own;
    const std::optional<Confirmed>& previous;
    // The ring had a majority when this node loaded the file, and has had one since.
    bool loaded_in_majority = false;
};

// Whether the running file is confirmed now. It is if another node has confirmed it, or if the ring
// members that have stored it
//  - have a majority of the previous confirmed file's votes, so that no rival can have one; or
//  - have half of them in a ring that has kept its majority, and would win a tie there; or
//  - are all the nodes that it lists, as after dead nodes were removed under an override.
// If none of these members has a previous file, the running one takes its place.
[[nodiscard]] bool is_confirmed(const Candidate& file, const RingState& ring, const Peers& peers);

// With auto_tie_breaker, the votes of the previous confirmed file, while the running file has other
// votes and is not confirmed. Empty if only other nodes know them, as on a node that was just
// added.
[[nodiscard]] std::optional<votequorum::FormerVotes::Table> former_votes(const Candidate& file,
                                                                         const Peers& peers);

// Whether another node has confirmed the file.
[[nodiscard]] bool is_vouched_for(const FileId& file, const Peers& peers);

[[nodiscard]] Confirmed record_of(const Setup& setup, const FileId& file);

// The text of the file totemd_confirmed.
[[nodiscard]] std::string encode(const Confirmed& record);
// Absent if it is damaged, or of a later format.
[[nodiscard]] std::optional<Confirmed> decode_confirmed(std::string_view text);

}  // namespace totem::rejoin
