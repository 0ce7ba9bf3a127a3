// The rule for two histories, read from the ledger. It shares no code with the replica's.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "sim/trace/file_ledger.h"

namespace sim::side_rule {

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

// How many steps of this kind the history of `side` has made since it parted from that of `rest`.
inline std::ptrdiff_t count(const FileLedger& ledger, Ref side, Ref rest,
                            bool FileLedger::Step::*kind) {
    return std::ranges::count_if(ledger.side(side, rest),
                                 [&](Ref ref) { return ledger.step(ref).*kind; });
}

inline bool is_on_side(const FileLedger& ledger, const FileLedger::Replica& replica, Ref own,
                       Ref other) {
    return !ledger.follows(other, ledger.fork(replica.applied, own));
}

// Whether `kept` may replace `lost`: by its version, or as a majority in unbroken service.
// FileSides checks that such a majority does not yield.
inline bool may_replace(const FileLedger& ledger, NodeMask group, Ref kept, Ref lost) {
    if (ledger.related(kept, lost) || !ledger.parted_by_override(kept, lost) ||
        count(ledger, kept, lost, &FileLedger::Step::write) == 0) {
        return false;
    }
    const bool served = std::ranges::any_of(replicas_of(ledger, group), [&](const auto* replica) {
        return is_on_side(ledger, *replica, kept, lost) && replica->run.outlasted;
    });
    return ledger.step(kept).version >= ledger.step(lost).version ||
           (served && count(ledger, kept, lost, &FileLedger::Step::majority) != 0);
}

// The pairs of histories in the group of which the first may be kept instead of the second.
inline std::vector<std::pair<Ref, Ref>> verdicts(const FileLedger& ledger, NodeMask group) {
    std::vector<std::pair<Ref, Ref>> pairs;
    const auto members = replicas_of(ledger, group);
    for (const auto* winner : members) {
        for (const auto* loser : members) {
            pairs.emplace_back(winner->applied, loser->applied);
        }
    }
    std::erase_if(pairs, [&](const std::pair<Ref, Ref>& pair) {
        return !may_replace(ledger, group, pair.first, pair.second);
    });
    return pairs;
}

}  // namespace sim::side_rule
