#include "cfs/core/replica/histories/relations.h"

#include <utility>

#include "totem/core/mutant.h"

namespace cfs::replication {

namespace {

bool lineage_covers(const HistoryReport& history, const HistoryReport& other) {
    const WriteMark write = other.lineage.last_write();
    if (!write.exists()) {
        return true;
    }
    if (!related(history, other) || !history.lineage.reaches(write)) {
        return false;
    }
    // A write that one epoch went on without may have been acknowledged in a still later one.
    const Lineage::Succession* const own = history.lineage.find(write.succession);
    return own == nullptr || own->last_write >= write.position ||
           own->last >= other.lineage.find(write.succession)->last;
}

}  // namespace

bool has_operations(const HistoryReport& report) { return report.last.position.index != 0; }

bool ranks_above(const HistoryReport& a, const HistoryReport& b) {
    if (TOTEM_MUTANT(longest_index_wins)) {
        return a.last.position.index > b.last.position.index;
    }
    const auto [of_a, of_b] = shared_succession(a.lineage, b.lineage);
    return std::pair(of_a.last.epoch, a.last.position) >
           std::pair(of_b.last.epoch, b.last.position);
}

bool was_rolled_back(const HistoryReport& history, const HistoryReport& other) {
    return lineage_covers(history, other) && is_too_old(history, other);
}

// A replica without operations has nothing of any cluster, whatever it once promised.
bool related(const HistoryReport& a, const HistoryReport& b) {
    const auto known = [](const HistoryReport& report) {
        return has_operations(report) && report.origin != EpochName{};
    };
    return !known(a) || !known(b) || a.origin == b.origin || TOTEM_MUTANT(origins_ignored);
}

bool covers(const HistoryReport& history, const HistoryReport& other) {
    return lineage_covers(history, other) && !is_too_old(history, other);
}

bool supersedes(const HistoryReport& history, const HistoryReport& other) {
    return related(history, other) && covers(history, other) && !ranks_above(other, history);
}

}  // namespace cfs::replication
