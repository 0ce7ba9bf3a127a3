// The rule for two histories, read from the ledger. It shares no code with the replica's.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <fnmatch.h>
#include <string>
#include <utility>
#include <vector>

#include "sim/trace/file_ledger.h"

namespace sim::side_rule {

using Ref = FileLedger::Ref;

// Whether a record's subject, a path or "FROM -> TO", names nothing but HA's status files.
inline bool only_ha_status(const std::string& subject) {
    if (const std::size_t arrow = subject.find(" -> "); arrow != std::string::npos) {
        return only_ha_status(subject.substr(0, arrow)) &&
               only_ha_status(subject.substr(arrow + 4));
    }
    constexpr std::array kPatterns{"/nodes/*/lrm_status", "/nodes/*/lrm_status.tmp.*",
                                   "/ha/manager_status", "/ha/manager_status.tmp.*"};
    return std::ranges::any_of(kPatterns, [&](const char* pattern) {
        return ::fnmatch(pattern, subject.c_str(), FNM_PATHNAME) == 0;
    });
}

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

inline bool has_more_changes(const FileLedger& ledger, Ref own, Ref other) {
    return count(ledger, own, other, &FileLedger::Step::change) >
           count(ledger, other, own, &FileLedger::Step::change);
}

inline bool is_on_side(const FileLedger& ledger, const FileLedger::Replica& replica, Ref own,
                       Ref other) {
    return !ledger.follows(other, ledger.fork(replica.applied, own));
}

// Whether a row of the rule can keep `kept` instead of `lost`. Row 2 may forbid it all the same,
// which FileSides checks.
inline bool may_replace(const FileLedger& ledger, NodeMask group, Ref kept, Ref lost, Instant now) {
    if (ledger.related(kept, lost) || !ledger.parted_by_override(kept, lost) ||
        count(ledger, kept, lost, &FileLedger::Step::write) == 0) {
        return false;
    }
    bool writable = false;
    bool stayed = false;
    for (const auto* replica : replicas_of(ledger, group)) {
        const bool ours = is_on_side(ledger, *replica, kept, lost);
        // Five seconds, on a clock that may be a tenth slow.
        writable =
            writable || (ours && replica->run.was_writable(now - std::chrono::milliseconds{5600}));
        stayed = stayed || (ours && replica->run.stayed(group));
    }
    const bool majority = count(ledger, kept, lost, &FileLedger::Step::majority) != 0;
    return ledger.step(kept).version >= ledger.step(lost).version ||
           (writable && ((majority && stayed) || has_more_changes(ledger, kept, lost)));
}

// The pairs of histories in the group of which the first may be kept instead of the second.
inline std::vector<std::pair<Ref, Ref>> verdicts(const FileLedger& ledger, NodeMask group,
                                                 Instant now) {
    std::vector<std::pair<Ref, Ref>> pairs;
    const auto members = replicas_of(ledger, group);
    for (const auto* winner : members) {
        for (const auto* loser : members) {
            pairs.emplace_back(winner->applied, loser->applied);
        }
    }
    std::erase_if(pairs, [&](const std::pair<Ref, Ref>& pair) {
        return !may_replace(ledger, group, pair.first, pair.second, now);
    });
    return pairs;
}

}  // namespace sim::side_rule
