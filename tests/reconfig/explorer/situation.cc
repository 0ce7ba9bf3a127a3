#include "tests/reconfig/explorer/situation.h"

#include <algorithm>

namespace reconfig::rejoin::explorer {

std::string names(Mask nodes) {
    std::string found;
    for (const unsigned node : each(nodes)) {
        found += (found.empty() ? "" : "+") + std::to_string(node + 1);
    }
    return found;
}

bool Situation::is_outdated(unsigned node) const {
    return at(node).file != state_.lawful && cores_->descends(state_.lawful, at(node).file);
}

bool Situation::is_keeper(unsigned node) const {
    return site().sleeps && file(node).votes[node] > 1 && file(node).is_majority(bit(node));
}

std::string Situation::text() const {
    std::string lines;
    for (const unsigned node : each(running())) {
        lines += "  node " + names(bit(node)) + ": version " + std::to_string(file(node).version) +
                 " listing " + names(file(node).listed()) +
                 (file(node).device != Device::kNone ? " and the device" : "") + ", ring " +
                 names(at(node).ring) + (has(state_.voted_for, node) ? ", with its vote" : "") +
                 (has(quorate(), node) ? ", quorate\n" : "\n");
    }
    return lines;
}

Node Situation::stopped(unsigned node) const {
    const Node& own = at(node);
    return {.core = cores_->start(node, own.file, own.core),
            .file = own.file,
            .tree = own.tree,
            .ignored = own.ignored,
            .left_behind = own.left_behind,
            .refused = own.refused};
}

Mask Situation::running() const {
    return those(kEveryNode, [this](unsigned node) { return at(node).ring != 0; });
}

Mask Situation::in_reach_of(unsigned node) const {
    const Mask side = has(state_.cut, node) ? state_.cut : without(kEveryNode, state_.cut);
    return without(side & running() & file(node).listed(), bit(node));
}

Mask Situation::with_file_of(unsigned node) const {
    return those(running(), [&](unsigned other) { return at(other).file == at(node).file; });
}

// Each member brings the votes of its own file, and the highest expected votes count.
Quorum Situation::quorum(unsigned node) const {
    QuorumFacts votes{.configured = file(node).expected()};
    for (const unsigned member : each(at(node).ring)) {
        votes.present += file(member).votes[member];
        votes.expected = std::max<std::uint64_t>(votes.expected, file(member).expected());
        votes.by_file += file(node).votes[member];
        votes.raised = votes.raised || file(member).votes[member] > file(node).votes[member];
    }
    const unsigned device = file(node).device_votes();
    votes.expected =
        (state_.overridden & at(node).ring) != 0 ? votes.present + device : votes.expected;
    votes.present += has(state_.voted_for, node) ? device : 0;
    votes.quorate = 2 * votes.present > votes.expected && !has(state_.starting, node);
    return quorum_of(votes);
}

Mask Situation::quorate() const {
    return those(running(), [this](unsigned node) { return quorum(node) != Quorum::kNone; });
}

bool Situation::healed() const {
    return state_.cut == 0 &&
           running() == those(kEveryNode, [this](unsigned node) { return at(node).file != 0; });
}

bool Situation::converged() const {
    return std::ranges::all_of(each(running()), [this](unsigned node) {
        return without(in_reach_of(node), at(node).ring & with_file_of(node)) == 0;
    });
}

}  // namespace reconfig::rejoin::explorer
