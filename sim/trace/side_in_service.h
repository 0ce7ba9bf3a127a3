// The rule for the side in service, read from the ledger. It shares no code with the replica's.
// Simulated callers write no HA status files, so every write is a change.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "sim/trace/file_ledger.h"

namespace sim::in_service {

using Ref = FileLedger::Ref;

inline std::vector<const FileLedger::Replica*> replicas_of(const FileLedger& ledger,
                                                           NodeMask nodes) {
    std::vector<const FileLedger::Replica*> replicas;
    for (std::uint32_t node = 0; nodes != 0; nodes &= ~mask_of(node++)) {
        if ((nodes & mask_of(node)) != 0) {
            replicas.push_back(&ledger.replica(node));
        }
    }
    return replicas;
}

// How many the history of `side` has made since it parted from that of `rest`.
inline std::ptrdiff_t changes(const FileLedger& ledger, Ref side, Ref rest) {
    return std::ranges::count_if(ledger.side(side, rest),
                                 [&](Ref ref) { return ledger.step(ref).write; });
}

// Whether `own` has made a change since the fork, and `other` has not made more.
inline bool is_not_outdone(const FileLedger& ledger, Ref own, Ref other) {
    return changes(ledger, own, other) >= std::max<std::ptrdiff_t>(1, changes(ledger, other, own));
}

// Whether one of `members` is on the side of `own`, and has been writable since it started.
inline bool serves(const FileLedger& ledger, NodeMask members, Ref own, Ref other) {
    return std::ranges::any_of(replicas_of(ledger, members), [&](const auto* replica) {
        return replica->serves_since && !ledger.follows(other, ledger.fork(replica->applied, own));
    });
}

// Each member is judged by its own restart, since the others of its side may be silent.
inline bool may_yield(const FileLedger& ledger, const FileQuorum& quorum,
                      const FileLedger::Replica& loser, Ref kept) {
    if (ledger.related(kept, loser.applied) || !ledger.parted_by_override(kept, loser.applied) ||
        !is_not_outdone(ledger, kept, loser.applied)) {
        return false;
    }
    const bool serving = serves(ledger, quorum.group, kept, loser.applied);
    return quorum.two_node ? serving || !loser.serves_since : serving && !loser.serves_since;
}

// The pairs of histories in the group of which the first may be kept instead of the second.
inline std::vector<std::pair<Ref, Ref>> verdicts(const FileLedger& ledger,
                                                 const FileQuorum& quorum) {
    std::vector<std::pair<Ref, Ref>> pairs;
    const auto members = replicas_of(ledger, quorum.group);
    for (const auto* winner : members) {
        auto losers = members;
        std::erase_if(losers, [&](const auto* loser) {
            return !may_yield(ledger, quorum, *loser, winner->applied);
        });
        for (const auto* loser : losers) {
            pairs.emplace_back(winner->applied, loser->applied);
        }
    }
    return pairs;
}

}  // namespace sim::in_service
