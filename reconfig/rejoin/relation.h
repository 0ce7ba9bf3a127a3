// The order of two nodes' corosync.conf. Every rule that asks which file is later asks relate().
#pragma once

#include <cstdint>

#include "reconfig/rejoin/standing.h"

namespace reconfig::rejoin {

// What the other node's file is to this node's.
enum class Relation : std::uint8_t {
    kSame,
    kLater,        // confirmed since this node's last confirmed file, by votes that it accepts
    kLaterForced,  // a successor that those votes have not confirmed
    kEarlier,      // this node's file is one of these two to the other node
    kUnordered,    // a draft, or two edits that know nothing of each other
};

[[nodiscard]] Relation relate(const Standing& own, const Standing& theirs);

// Whether `later` has the next file of the cluster's tree, in a change that is not confirmed yet.
[[nodiscard]] bool is_committed_after(const Standing& later, const Standing& earlier);

// Whether a forced change lies behind the file of `one` that the file of `other` does not build on.
[[nodiscard]] bool is_forked_from(const Standing& one, const Standing& other);

// Whether the file of `one` lists all members of the ring of `other`.
[[nodiscard]] bool lists_members(const Standing& one, const Standing& other);

// Whether the two files are known to have different nodes or votes.
[[nodiscard]] bool other_votes(const Standing& one, const Standing& other);

}  // namespace reconfig::rejoin
