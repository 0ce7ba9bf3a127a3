// Histories that cannot come from one order.
//
// Machines that were in different clusters meet when one of them is added to the other's: their
// histories have nothing in common, and which of them is longer says nothing. The files of those
// who are most nodes of the present list go on; the others' are put aside. Without such a majority
// an administrator has to choose.
#include <algorithm>
#include <iterator>
#include <tuple>

#include "cfs/core/replica/replica_machine.h"
#include "totem/core/mutant.h"

namespace cfs {

// Who has no operation at all has nothing to lose, whatever it once promised.
bool Replica::Machine::unrelated(EpochName other) const {
    return state_.position().index != 0 && record_.origin != EpochName{} && other != EpochName{} &&
           record_.origin != other && !TOTEM_MUTANT(origins_ignored);
}

// Listed members that have files, by the origin of these.
std::map<EpochName, std::vector<NodeId>> Replica::Machine::origins_heard() const {
    std::map<EpochName, std::vector<NodeId>> origins;
    for (const auto& [node, hello] : stage_->heard) {
        if (listed(node) && hello.last.position.index != 0 && hello.origin != EpochName{}) {
            origins[hello.origin].push_back(node);
        }
    }
    return origins;
}

// Of the files that the members go on with; 0: there are none yet, or nobody can say.
EpochName Replica::Machine::origin_here() const {
    const auto origins = origins_heard();
    if (origins.empty()) {
        return last_origin_promised();
    }
    if (origins.size() == 1) {
        return origins.begin()->first;
    }
    // By all votes, whatever is in force, and no tie is broken: two cannot both have these.
    Voting majority = voting_;
    majority.expected = majority.total();
    majority.tie_break = totem::kNoNode;
    for (const auto& [origin, nodes] : origins) {
        if (majority.sufficient(nodes)) {
            return origin;
        }
    }
    return EpochName{};
}

// Of members without files: somebody who is away may have some of the latest epoch that has opened.
EpochName Replica::Machine::last_origin_promised() const {
    std::tuple<std::uint64_t, std::uint64_t, EpochName> last{};
    for (const auto& [node, hello] : stage_->heard) {
        if (listed(node) && hello.origin != EpochName{}) {
            last = std::max(last, {hello.earlier.opened().epoch, hello.promised, hello.origin});
        }
    }
    return std::get<EpochName>(last);
}

// Whose word does not count before the others have gone on.
std::set<NodeId> Replica::Machine::from_other_clusters() const {
    std::set<NodeId> nodes;
    const EpochName here = origin_here();
    if (here == EpochName{} || TOTEM_MUTANT(origins_ignored)) {
        return nodes;
    }
    for (const auto& [node, hello] : stage_->heard) {
        if (hello.last.position.index != 0 && hello.origin != EpochName{} && hello.origin != here) {
            nodes.insert(node);
        }
    }
    return nodes;
}

// A member whose files are from another cluster than ours, when neither has most of the votes.
std::optional<NodeId> Replica::Machine::another_without_majority() const {
    const auto origins = origins_heard();
    if (origins.size() < 2 || origin_here() != EpochName{} || TOTEM_MUTANT(origins_ignored)) {
        return std::nullopt;
    }
    const auto& [first, nodes] = *origins.begin();
    return first != record_.origin ? nodes.front() : std::next(origins.begin())->second.front();
}

// ---- conflicts ----------------------------------------------------------------------------------

// Says so when what another has and what is here cannot come from one order.
void Replica::Machine::judge(NodeId sender, const Hello& hello) {
    if (!branched() && !hello.branch && !unrelated(hello.origin) && contradicts(hello)) {
        contradict(sender);
    }
}

void Replica::Machine::contradict(NodeId other) {
    if (listed(other) && due(stage_->conflict_said)) {
        say(Conflict{stage_->name, other});
    }
}

bool Replica::Machine::contradicts(const Hello& hello) const {
    const Position mine = state_.position();
    const Position theirs = hello.last.position;
    const bool both_overridden = record_.override_epoch && hello.override_epoch != EpochName{} &&
                                 record_.epoch != hello.override_epoch &&
                                 mine.epoch == promise_.epoch && theirs.epoch == hello.promised;
    const bool comparable = mine.epoch == theirs.epoch || both_overridden;
    // Nothing at all is the beginning of everything, and who has more sees more.
    if (!comparable || theirs.index == 0 || mine.index == 0 || theirs > mine) {
        return false;
    }
    return state_.history().place(theirs, hello.last.state) == History::Place::kOther;
}

void Replica::Machine::handle(NodeId sender, const Conflict& conflict) {
    if (conflict.stage != stage_->name || !nodes_.contains(conflict.other)) {
        return;
    }
    if (sender == options_.node) {
        stage_->conflict_said.back = true;
    }
    if (stage_->conflict.insert(conflict.other).second) {
        if (!epoch_) {
            stage_->conflict.insert(sender);  // which of the two is right, nobody can tell
        }
        tell(Notice::Kind::kConflict, conflict.other, totem::raw(sender));
    }
}

}  // namespace cfs
