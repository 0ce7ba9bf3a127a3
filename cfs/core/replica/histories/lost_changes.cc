#include "cfs/core/replica/histories/lost_changes.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <ranges>
#include <set>
#include <string>

#include "cfs/core/replica/histories/relations.h"
#include "cfs/core/replica/saved_reason.h"
#include "cfs/core/tree/cluster_id.h"
#include "cfs/core/tree/ha_status.h"

namespace cfs::replication {

namespace {

// The index of the last operation that both histories still have; 0: none.
std::uint64_t last_common(const History& own, const History& kept) {
    const auto& records = own.records();
    const auto found =
        std::ranges::find_if(std::views::reverse(records), [&](const Record& record) {
            return kept.place(record.position, record.state) == History::Place::kHere;
        });
    return found == records.rend() ? 0 : found->position.index;
}

// The tree's version after the last change that the kept state shows too: it has the same entry,
// or remembers the write that made it.
std::uint64_t last_common_version(const TreeView& own, const History& kept,
                                  const std::vector<TreeChange>& changes) {
    std::set<Inode> changed;
    for (const TreeChange& change : changes) {
        changed.insert(change.inode);
    }
    std::map<std::uint64_t, const Record*> made_by;
    for (const Record& record : kept.records()) {
        made_by.emplace(record.outcome.version, &record);
    }
    std::uint64_t version = 0;
    own.visit_entries(kRootInode, [&](const EntryRef& entry) {
        const auto made = made_by.find(entry->version);
        if (!changed.contains(entry->inode) ||
            (made != made_by.end() && made->second->id.node == entry->writer &&
             made->second->time == entry->mtime)) {
            version = std::max(version, entry->version);
        }
        return true;
    });
    return version;
}

// What the kept history says of an operation that it may have forgotten.
enum class Trace : std::uint8_t {
    kPresent,  // the run of cfsd that sent it got at least that far in the kept history
    kAbsent,
    kUnknown,  // the kept history remembers only later runs of that node
};

Trace trace_of(const OperationId& id, std::uint64_t index, const History& kept,
               const std::vector<Floor>& kept_floors) {
    if (kept.known(id) != History::Known::kNew) {
        return Trace::kPresent;
    }
    const auto later_runs = std::ranges::count_if(kept_floors, [&](const Floor& floor) {
        return floor.node == id.node && floor.life != id.life && floor.index > index;
    });
    return static_cast<std::size_t>(later_runs) >= kLivesPerNode ? Trace::kUnknown : Trace::kAbsent;
}

// The index of the last operation that the kept history has, by the operations' ids or by
// `common_version`, and before the first one that it lacks. A cfsd applies its write before it
// acknowledges it. If it went on in the kept history, it either found the write there or saved it.
std::uint64_t last_traced(const History& own, const History& kept, std::uint64_t common_version) {
    const std::vector<Floor> kept_floors = kept.floors();
    std::uint64_t last = 0;
    for (const Floor& floor : own.floors()) {
        const Trace trace =
            trace_of({floor.node, floor.life, floor.number}, floor.index, kept, kept_floors);
        if (trace == Trace::kAbsent) {
            return 0;
        }
        last = trace == Trace::kPresent ? std::max(last, floor.index) : last;
    }
    for (const Record& record : own.records()) {
        const Trace trace = trace_of(record.id, record.position.index, kept, kept_floors);
        if (trace == Trace::kAbsent ||
            kept.place(record.position, record.state) == History::Place::kOther) {
            break;
        }
        if (trace == Trace::kPresent || record.outcome.version <= common_version) {
            last = record.position.index;
        }
    }
    return last;
}

// Adds the removals and renames whose records `own` has forgotten. If the kept history remembers
// the fork, it shows which of its paths existed then.
void add_forgotten_removals(const State& own, const State& kept,
                            const std::vector<TreeChange>& changes, Aside& aside) {
    const std::vector<Floor> own_floors = own.history().floors();
    const auto& records = kept.history().records();
    const auto fork = std::ranges::find_if(records, [&](const Record& record) {
        return trace_of(record.id, record.position.index, own.history(), own_floors) ==
               Trace::kAbsent;
    });
    if (fork == records.begin()) {
        return;
    }
    const std::uint64_t version = std::prev(fork)->outcome.version;
    std::map<Inode, std::string> placed;  // the first creation or rename in the kept history since
    for (auto record = fork; record != records.end(); ++record) {
        if (record->outcome.inode == inode_for(record->id) ||
            record->kind == Change{Rename{}}.index() + 1) {
            placed.emplace(record->outcome.inode, record->subject);
        }
    }
    std::set<std::string> saved;
    for (const AsideEntry& each : aside.entries) {
        saved.insert(each.path);
    }
    for (const TreeChange& change : changes) {
        const EntryRef& entry = change.after;
        if (!entry) {
            continue;
        }
        std::string path = kept.tree().path_of(entry->inode);
        const auto first = placed.find(entry->inode);
        const bool arrived = first != placed.end() && !first->second.starts_with(path + " -> ");
        if (entry->is_directory() ? entry->version > version : arrived) {
            continue;
        }
        const bool same_place = change.before && change.before->parent == entry->parent &&
                                change.before->name == entry->name;
        if (!same_place && !own.tree().resolve(path) && !saved.contains(path)) {
            aside.entries.push_back({std::move(path), nullptr});
        }
    }
}

bool has_files(const Aside& aside) {
    return std::ranges::any_of(aside.entries,
                               [](const AsideEntry& each) { return !names_a_lock(each.path); });
}

// Whether anything shows that `own` is more than an earlier state of `kept`.
bool has_diverged(const ReportedState& own, const ReportedState& kept) {
    const History& history = kept.state->history();
    const std::vector<Floor> floors = history.floors();
    const auto lacks_floor = [&](const Floor& floor) {
        return trace_of({floor.node, floor.life, floor.number}, floor.index, history, floors) ==
               Trace::kAbsent;
    };
    const auto lacks_record = [&](const Record& record) {
        return trace_of(record.id, record.position.index, history, floors) == Trace::kAbsent ||
               history.place(record.position, record.state) == History::Place::kOther;
    };
    return own.outvoted || !contains(kept.report, own.report, Doubt::kPositions) ||
           std::ranges::any_of(own.state->history().floors(), lacks_floor) ||
           std::ranges::any_of(own.state->history().records(), lacks_record);
}

// For histories without a common operation. The lineages can show that a write is lost, but not
// that it is kept.
Aside lost_without_overlap(const ReportedState& own, const ReportedState& kept,
                           const std::vector<TreeChange>& changes) {
    const TreeView& tree = own.state->tree();
    const History& history = own.state->history();
    const bool loses_writes = !contains(kept.report, own.report);
    // Imports of one pmxcfs cluster have equal entries without a common history.
    const bool comparable =
        related(own.report, kept.report) && !(own.report.branch && own.report.branch->index == 0);
    const std::uint64_t version =
        comparable ? last_common_version(tree, kept.state->history(), changes) : 0;
    std::uint64_t common = comparable ? last_traced(history, kept.state->history(), version) : 0;
    if (loses_writes) {
        common = std::min(common, fork_of(own.report.lineage, kept.report.lineage).index);
    } else if (common >= own.report.lineage.last_write().position.index) {
        return {};
    }
    Aside aside = make_aside(tree, history, changes, common, version);
    if (comparable && history.records().front().position.index > common + 1) {
        add_forgotten_removals(*own.state, *kept.state, changes, aside);
    }
    if (!comparable || !has_diverged(own, kept)) {
        aside.reason = comparable ? kReasonOutdated : kReasonForeign;
    }
    const bool lost = loses_writes || has_files(aside) || std::ranges::any_of(aside.tail, is_write);
    return lost ? aside : Aside{};
}

}  // namespace

std::optional<Aside> lost_changes(const ReportedState& own, const ReportedState& kept,
                                  const std::vector<TreeChange>& changes) {
    const History& history = own.state->history();
    const std::uint64_t common = last_common(history, kept.state->history());
    if (common != 0) {
        Aside aside = make_aside(own.state->tree(), history, changes, common);
        // The sender of a write without a reply repeats it in the next epoch. If the files are
        // then the same, there is nothing to bring back.
        const auto is_lost = [&](const Record& record) {
            return is_write(record) &&
                   (has_files(aside) ||
                    kept.state->history().known(record.id) != History::Known::kRepeated);
        };
        const bool lost = std::ranges::any_of(aside.tail, is_lost);
        return lost ? std::optional(std::move(aside)) : std::nullopt;
    }
    if (!own.report.lineage.last_write().exists()) {
        return std::nullopt;
    }
    return lost_without_overlap(own, kept, changes);
}

void add_removed_files(const State& own, const TreeView& kept,
                       const std::vector<TreeChange>& changes, std::optional<Aside>& aside) {
    Aside all = aside.value_or(Aside{});
    const std::size_t before = all.entries.size();
    std::set<std::string> saved;
    for (const AsideEntry& each : all.entries) {
        saved.insert(each.path);
    }
    for (const TreeChange& change : changes) {
        if (!change.before || change.after) {
            continue;
        }
        std::string path = own.tree().path_of(change.inode);
        if (!kept.resolve(path) && !saved.contains(path) && !names_a_lock(path) &&
            !is_ha_status(path) && !(path == kClusterIdPath && holds_cluster_id(change.before))) {
            all.entries.push_back({std::move(path), change.before});
        }
    }
    if (all.entries.size() == before) {
        return;
    }
    if (all.tail.empty()) {
        all.tail.push_back(own.history().records().back());  // an empty one means a long absence
    }
    all.reason.clear();
    aside = std::move(all);
}

}  // namespace cfs::replication
