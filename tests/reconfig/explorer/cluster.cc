#include "tests/reconfig/explorer/cluster.h"

#include <algorithm>
#include <utility>

namespace reconfig::rejoin::explorer {

namespace {

constexpr Mask kEveryNode = (1U << kNodesMax) - 1;

std::string names(Mask nodes) {
    std::string found;
    for (const unsigned node : each(nodes)) {
        found += (found.empty() ? "" : "+") + std::to_string(node + 1);
    }
    return found;
}

template <typename Predicate>
Mask those(unsigned nodes, Predicate wanted) {
    Mask found = 0;
    for (unsigned node = 0; node < kNodesMax; ++node) {
        found |= has(nodes, node) && wanted(node) ? bit(node) : Mask{0};
    }
    return found;
}

}  // namespace

std::string text(const Move& move) {
    const std::string node = names(bit(move.node));
    const std::string others = names(move.others);
    const std::array<std::string, 3> changes{"an option", "own votes", "the entry of " + others};
    const std::string edit = "edit " + changes[static_cast<unsigned>(move.change)] + " on " + node;
    const std::array<std::string, 9> texts{others.empty() ? "heal" : "cut off " + others,
                                           "stop " + node,
                                           "start " + node,
                                           "override on " + node,
                                           edit,
                                           edit + " by hand",
                                           "copy the file of " + others + " to " + node,
                                           "apply on " + node,
                                           "leave on " + node};
    return texts[static_cast<unsigned>(move.kind)];
}

std::string Cluster::text() const {
    std::string lines;
    for (const unsigned node : each(running())) {
        lines += "  node " + names(bit(node)) + ": version " + std::to_string(file(node).version) +
                 " listing " + names(file(node).listed()) + ", ring " + names(at(node).ring) +
                 (has(quorate(), node) ? ", quorate\n" : "\n");
    }
    return lines;
}

Cluster::Cluster(Cores& cores) : cores_(&cores) {
    File first;
    std::copy_n(cores.site().votes.begin(), cores.site().nodes - (cores.site().spare ? 1 : 0),
                first.votes.begin());
    state_.lawful = cores.number(first);
    for (const unsigned node : each(first.listed())) {
        restart(node, state_.lawful);
    }
    settle();
}

Mask Cluster::running() const {
    return those(kEveryNode, [this](unsigned node) { return at(node).ring != 0; });
}

// A node asks only the nodes that it lists.
Mask Cluster::heard_by(unsigned node) const {
    const Mask side = has(state_.cut, node) ? state_.cut : without(kEveryNode, state_.cut);
    return without(side & running() & file(node).listed(), bit(node));
}

Mask Cluster::with_file_of(unsigned node) const {
    return those(running(), [&](unsigned other) { return at(other).file == at(node).file; });
}

// Each member brings the votes of its own file, and the highest expected votes count.
Quorum Cluster::quorum(unsigned node) const {
    QuorumFacts votes{.configured = file(node).votes_of(kEveryNode)};
    for (const unsigned member : each(at(node).ring)) {
        votes.present += file(member).votes[member];
        votes.expected = std::max<std::uint64_t>(votes.expected, file(member).votes_of(kEveryNode));
        votes.by_file += file(node).votes[member];
        votes.raised = votes.raised || file(member).votes[member] > file(node).votes[member];
    }
    votes.expected = (state_.overridden & at(node).ring) != 0 ? votes.present : votes.expected;
    votes.quorate = 2 * votes.present > votes.expected && !has(state_.starting, node);
    return quorum_of(votes);
}

Mask Cluster::quorate() const {
    return those(running(), [this](unsigned node) { return quorum(node) != Quorum::kNone; });
}

bool Cluster::healed() const {
    return state_.cut == 0 &&
           running() == those(kEveryNode, [this](unsigned node) { return at(node).file != 0; });
}

bool Cluster::converged() const {
    return std::ranges::all_of(each(running()), [this](unsigned node) {
        return without(heard_by(node), at(node).ring & with_file_of(node)) == 0;
    });
}

// ---- moves

// One node is added or removed, or all absent ones are removed. pvecm removes no member.
void Cluster::add_edits(Move edit, std::vector<Move>& found) const {
    const Mask stay = edit.kind == Move::Kind::kEdit ? at(edit.node).ring : bit(edit.node);
    found.push_back(edit);
    found.push_back({edit.kind, edit.node, 0, Move::Change::kVotes});
    for (const unsigned other : each(without(bit(cores_->site().nodes) - 1U, stay))) {
        found.push_back({edit.kind, edit.node, bit(other), Move::Change::kListing});
    }
    if (const Mask absent = without(file(edit.node).listed(), stay); each(absent).size() > 1) {
        found.push_back({edit.kind, edit.node, absent, Move::Change::kListing});
    }
}

// Nodes differ only in their ids and in Site::votes, so the first edit is always made on node 1.
std::vector<Move> Cluster::moves(unsigned edits_max) const {
    using enum Move::Kind;
    std::vector<Move> found;
    for (Mask side = 0; side < bit(cores_->site().nodes - 1); ++side) {
        if (side != state_.cut) {
            found.push_back({kCut, 0, side});
        }
    }
    for (std::uint8_t node = 0; node < kNodesMax; ++node) {
        const bool runs = at(node).ring != 0;
        const bool may_edit = state_.edits < edits_max && (state_.edits != 0 || node == 0);
        if (at(node).file == 0) {
            continue;
        }
        found.push_back({runs ? kStop : kStart, node});
        if (runs && quorum(node) == Quorum::kNone) {
            found.push_back({kOverride, node});
        } else if (may_edit && without(at(node).ring, with_file_of(node)) == 0) {
            add_edits({runs ? kEdit : kEditByHand, node}, found);
        }
    }
    return found;
}

std::vector<Move> Cluster::commands() const {
    using enum Move::Kind;
    std::vector<Move> found;
    for (const unsigned node : each(running())) {
        if (const Remedy& way = decisions_[node].remedy; way.action != Remedy::Action::kNone) {
            found.push_back(
                {std::array{kCopy, kApply, kLeave}[static_cast<unsigned>(way.action) - 1],
                 static_cast<std::uint8_t>(raw(way.on) - 1), bit(raw(way.from) - 1)});
        }
    }
    return found;
}

// An override ends when its ring loses a member.
void Cluster::split(Mask side) {
    for (const unsigned node : each(running())) {
        const Mask lost =
            has(side, node) ? without(at(node).ring, side) : Mask(at(node).ring & side);
        at(node).ring = without(at(node).ring, lost);
        state_.overridden = without(state_.overridden, lost);
    }
}

void Cluster::stop(unsigned node) {
    split(bit(node));
    Node& own = at(node);
    own = {.core = cores_->start(node, own.file, own.core),
           .file = own.file,
           .tree = own.tree,
           .ignored = own.ignored};
    state_.overridden = without(state_.overridden, bit(node));
    state_.witnesses = without(state_.witnesses, bit(node));
    state_.starting = without(state_.starting, bit(node));
}

void Cluster::restart(unsigned node, FileNo number) {
    at(node).file = number;
    stop(node);
    at(node).ring = bit(node);
    state_.starting |= file(node).is_majority(bit(node)) ? bit(node) : Mask{0};
}

void Cluster::load(unsigned node, FileNo number) {
    at(node).file = number;
    at(node).core = cores_->reload(at(node).core, number);
    if (without(at(node).ring, file(node).listed()) != 0) {
        split(bit(node));
    }
}

void Cluster::edit(const Move& move) {
    const Mask ring = at(move.node).ring;
    File next = file(move.node);
    next.version = std::max(next.version, cores_->file(at(move.node).tree).version) + 1;
    next.parent = at(move.node).file;
    next.edit = move.kind == Move::Kind::kApply ? 0 : ++state_.edits;
    next.votes[move.node] += move.change == Move::Change::kVotes ? cores_->site().nodes - 1 : 0;
    for (const unsigned other : each(move.change == Move::Change::kListing ? move.others : 0)) {
        next.votes[other] = next.votes[other] == 0 ? 1 : 0;
    }
    const FileNo number = cores_->number(next);
    const bool draft = has_draft(move.node)
                           ? ring == 0 || quorum(move.node) != Quorum::kOverride
                           : ring == 0 && !file(move.node).is_majority(bit(move.node));
    if (next.edit != 0 && draft) {
        state_.drafts |= bit(next.edit);
    }
    for (const unsigned added : each(without(next.listed(), file(move.node).listed()))) {
        at(added).file = at(added).file == 0 ? number : at(added).file;
    }
    for (const unsigned member : each(ring)) {
        at(member).tree = cores_->site().installer == Installer::kNone ? FileNo{0} : number;
        if (file(member).version < next.version) {
            load(member, number);
        }
    }
    if (ring == 0) {
        restart(move.node, number);
    }
}

void Cluster::act(const Move& move) {
    switch (move.kind) {
        case Move::Kind::kCut:
            state_.cut = move.others;
            return split(move.others);
        case Move::Kind::kStop:
            return stop(move.node);
        case Move::Kind::kStart:
            return restart(move.node, at(move.node).file);
        case Move::Kind::kOverride:
            state_.overridden |= at(move.node).ring;
            state_.starting = without(state_.starting, bit(move.node));
            return;
        case Move::Kind::kCopy:
            at(move.node).tree = 0;
            return restart(move.node, at(each(move.others).front()).file);
        case Move::Kind::kLeave:
            stop(move.node);
            at(move.node) = {};
            return;
        default:
            return edit(move);
    }
}

void Cluster::play(const Move& move) {
    violation_ = nullptr;
    // What an administrator does on a member does not come from outside.
    if (move.kind >= Move::Kind::kOverride &&
        ((at(move.node).ring | bit(move.node)) & state_.service) != 0) {
        state_.witnesses = 0;
    }
    act(move);
    settle();
}

// ---- what the nodes do

void Cluster::settle() {
    constexpr int kRoundsMax = 100;
    const auto any = [this](auto action) {
        return std::ranges::any_of(each(running()),
                                   [&](unsigned node) { return (this->*action)(node); });
    };
    decisions_ = {};
    views_ = {};
    int rounds = 0;
    for (bool changed = true; changed && rounds < kRoundsMax; ++rounds) {
        exchange(true);
        while (exchange(false) && rounds < kRoundsMax) {
            ++rounds;
        }
        for (const unsigned node : each(running())) {
            account(node);
        }
        changed = any(&Cluster::finish_start) || any(&Cluster::fetch) || any(&Cluster::install) ||
                  any(&Cluster::drop_member) || any(&Cluster::merge);
    }
    expect(rounds < kRoundsMax, "the nodes never come to rest");
    check_service();
    for (const unsigned node : each(running())) {
        check_finding(node);
    }
}

// A node learns of its new ring before it answers nodes outside.
bool Cluster::exchange(bool members_only) {
    bool changed = false;
    for (const unsigned node : each(running())) {
        Node& own = at(node);
        View view{own.core, {}, {}, own.ring, quorum(node), own.met_others};
        for (const unsigned other : each(heard_by(node) & (members_only ? own.ring : kEveryNode))) {
            view.standings[other] = cores_->standing(at(other).core);
            view.refused[other] = decisions_[other].refuses[node];
        }
        if (std::exchange(views_[node], view) != view) {
            decisions_[node] = cores_->step(view);
            own.core = decisions_[node].core;
            changed = true;
        }
    }
    return changed;
}

bool Cluster::finish_start(unsigned node) {
    if (!has(state_.starting, node) || decisions_[node].stays_out) {
        return false;
    }
    const Mask before = quorate();
    state_.starting = without(state_.starting, bit(node));
    check_new_quorum(node, before);
    return true;
}

bool Cluster::fetch(unsigned node) {
    const Decision& decision = decisions_[node];
    if (decision.finding != Notice::Kind::kFetching) {
        return false;
    }
    const FileNo number = at(decision.about).file;
    expect(!has_draft(decision.about), "a draft travels");
    expect(decision.saves || cores_->descends(number, at(node).file),
           "an edit is replaced without a copy");
    expect(quorum(node) != Quorum::kMajority || has(at(node).ring, decision.about),
           "a majority takes a file from outside");
    if (quorum(decision.about) == Quorum::kMajority) {
        state_.overridden = without(state_.overridden, bit(node));
    }
    at(node).tree = 0;
    load(node, number);
    return true;
}

// Of the trees in a quorate ring, the one with the highest version wins: the worst case.
bool Cluster::install(unsigned node) {
    if (quorum(node) == Quorum::kNone) {
        return false;
    }
    const auto rank = [this](FileNo number) {
        return std::pair(cores_->file(number).version, number);
    };
    for (const unsigned member : each(at(node).ring)) {
        at(node).tree = std::ranges::max(at(node).tree, at(member).tree, {}, rank);
    }
    const File& shared = cores_->file(at(node).tree);
    if (shared.version <= file(node).version || !has(shared.listed(), node)) {
        return false;
    }
    load(node, at(node).tree);
    return true;
}

bool Cluster::drop_member(unsigned node) {
    const Mask refused = those(at(node).ring, [&](unsigned member) {
        return decisions_[node].refuses[member] != Refusal::kNone;
    });
    split(refused);
    return refused != 0;
}

bool Cluster::merge(unsigned node) {
    const auto admitted_by = [this](unsigned member) {
        return those(heard_by(member), [&](unsigned peer) {
            return decisions_[member].refuses[peer] == Refusal::kNone;
        });
    };
    for (const unsigned other : each(without(heard_by(node), at(node).ring))) {
        const Mask ring = at(node).ring | at(other).ring;
        const auto admits_all = [&](unsigned member) {
            return without(ring, admitted_by(member)) == bit(member);
        };
        if (those(ring, admits_all) != ring) {
            continue;
        }
        const Mask before = quorate();
        for (const unsigned member : each(ring)) {
            at(member).ring = ring;
            at(member).met_others =
                !cores_->site().sealed && cores_->site().installer != Installer::kCfsd;
        }
        check_new_quorum(node, before);
        return true;
    }
    return false;
}

// ---- the properties

void Cluster::expect(bool holds, const char* otherwise) {
    violation_ = holds || violation_ != nullptr ? violation_ : otherwise;
}

void Cluster::account(unsigned node) {
    Node& own = at(node);
    const Mask holders = own.ring & with_file_of(node);
    if (cores_->file(state_.lawful).is_majority(holders)) {
        state_.lawful = own.file;
    }
    if (own.file == state_.lawful ||
        (holders != bit(node) && holders == own.ring && quorum(node) != Quorum::kNone)) {
        state_.drafts = without(state_.drafts, bit(file(node).edit));
    }
    if (quorum(node) == Quorum::kMajority) {
        own.outvoted = kEveryNode;
        state_.overridden = without(state_.overridden, holders == own.ring ? own.ring : 0);
    }
    own.outvoted = without(own.outvoted, own.ring);
    for (const unsigned peer : each((heard_by(node) | bit(node)) & with_file_of(node))) {
        own.ignored |=
            without((at(peer).outvoted | at(peer).ignored) & heard_by(node), with_file_of(node));
    }
    own.ignored = without(own.ignored, own.ring);
    // A member that has joined other nodes with its file has left the service. Without cfsd, a
    // draft in a quorate ring is a rolling restart, which the administrator has yet to finish.
    // So is a forced file where nothing can pass it on.
    const Site& site = cores_->site();
    const bool by_hand = !site.sealed && site.installer == Installer::kNone &&
                         file(node).parent == state_.lawful &&
                         file(node).votes == cores_->file(state_.lawful).votes;
    const bool rolling = (has_draft(node) || by_hand) && site.installer != Installer::kCfsd &&
                         quorum(node) != Quorum::kNone;
    if ((own.ring & state_.service) != 0 && without(own.ring, state_.service) != 0 &&
        (rolling || (holders == own.ring && own.file == state_.lawful))) {
        state_.witnesses = 0;
    }
}

void Cluster::check_service() {
    const Mask service = state_.witnesses != 0 ? state_.service : Mask{0};
    const bool together = without(service, running()) == 0 &&
                          ((service & state_.cut) == 0 || without(service, state_.cut) == 0);
    for (const unsigned node : each(together ? service : 0)) {
        expect((quorate() & service) != 0 && file(node).votes == cores_->file(state_.served).votes,
               "a majority in service loses its quorum or its file");
    }
    state_.service = service;
    for (const unsigned node : each(running())) {
        const Mask ring = at(node).ring;
        if (at(node).file == state_.lawful && without(ring, with_file_of(node)) == 0 &&
            file(node).is_majority(ring) && !has(state_.starting, node)) {
            state_.service = state_.witnesses = ring;
            state_.served = state_.lawful;
        }
    }
    state_.served = state_.service != 0 ? state_.served : FileNo{0};
}

// A ring with an outdated file must not hold up the nodes with the lawful one.
void Cluster::check_new_quorum(unsigned node, Mask quorate_before) {
    const Mask ring = at(node).ring;
    if ((ring & quorate_before) != 0 || quorum(node) == Quorum::kNone) {
        return;
    }
    for (const unsigned member : each(ring)) {
        for (const unsigned other :
             each(without(heard_by(member) & quorate_before, at(member).ignored))) {
            expect(has_draft(other) || file(other).votes == file(member).votes ||
                       !cores_->descends(at(other).file, at(member).file),
                   "starting nodes form a second cluster");
        }
    }
}

void Cluster::check_finding(unsigned node) {
    const Decision& own = decisions_[node];
    const Decision& theirs = decisions_[own.about];
    expect(own.finding != Notice::Kind::kRemoved || !has_draft(own.about),
           "a draft removes a node");
    expect(!healed() || !own.finding || !theirs.finding || theirs.about != node ||
               own.remedy.from == theirs.remedy.from,
           "two nodes name opposite commands");
}

}  // namespace reconfig::rejoin::explorer
