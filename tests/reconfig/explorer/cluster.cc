#include "tests/reconfig/explorer/cluster.h"

#include <algorithm>
#include <utility>

namespace reconfig::rejoin::explorer {

Cluster::Cluster(Cores& cores) : Account(cores, {}) {
    File first;
    std::copy_n(cores.site().votes.begin(), cores.site().nodes - (cores.site().spare ? 1 : 0),
                first.votes.begin());
    state_.lawful = cores.number(first);
    for (const unsigned node : each(first.listed())) {
        restart(node, state_.lawful);
    }
    settle();
}

// ---- moves

std::vector<Move> Cluster::commands() const {
    using enum Move::Kind;
    std::vector<Move> found;
    // A restored file can hide a fork, whose tree then wins. A node that this tree leaves out
    // reports that it has rejected the file, and names this command.
    for (const unsigned node : each(state_.restored != 0 ? quorate() : 0)) {
        const File& shared = cores_->file(at(node).tree);
        if (shared.version > file(node).version && !has(shared.listed(), node)) {
            return {{kApply, static_cast<std::uint8_t>(node)}};
        }
    }
    for (const unsigned node : each(running())) {
        if (const Remedy& way = decisions_[node].remedy; way.action != Remedy::Action::kNone) {
            found.push_back(
                {std::array{kCopy, kApply, kLeave, kEmpty}[static_cast<unsigned>(way.action) - 1],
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
    at(node) = stopped(node);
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
    for (const unsigned node : each(move.change == Move::Change::kEqualVotes ? next.listed() : 0)) {
        next.votes[node] = 1;
    }
    next.asleep &= move.change == Move::Change::kEqualVotes ? Mask{0} : next.listed();
    state_.diverged = state_.diverged || (state_.restored != 0 && is_outdated(move.node));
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
    install_on(ring, number);
    if (ring == 0) {
        restart(move.node, number);
    }
}

void Cluster::install_on(Mask ring, FileNo number) {
    for (const unsigned member : each(ring)) {
        at(member).tree = site().installer == Installer::kNone ? FileNo{0} : number;
        if (file(member).version < cores_->file(number).version) {
            load(member, number);
        }
    }
}

void Cluster::boot_late(unsigned node) {
    restart(node, at(node).file);
    if (!cores_->outwaits_late_port(node, at(node).file)) {
        deaf_ = bit(node);
        settle();
        deaf_ = 0;
    }
}

void Cluster::change_sleepers(unsigned node, Mask asleep) {
    state_.diverged = state_.diverged || (state_.restored != 0 && is_outdated(node));
    for (File next = next_sleep_step(site(), file(node), asleep); next != file(node);
         next = next_sleep_step(site(), file(node), asleep)) {
        next.version = std::max(next.version, cores_->file(at(node).tree).version) + 1;
        next.parent = at(node).file;
        next.edit = 0;
        const FileNo number = cores_->number(next);
        install_on(at(node).ring, number);
        state_.witnesses = 0;
        settle();
        if (at(node).file != number || quorum(node) != Quorum::kMajority) {
            return;
        }
    }
}

void Cluster::retire(unsigned node) {
    const unsigned heir = each(without(at(node).ring, file(node).asleep | bit(node))).front();
    change_sleepers(node, file(node).asleep | bit(node));
    stop(node);
    at(node) = {};
    edit({Move::Kind::kEdit, static_cast<std::uint8_t>(heir), bit(node), Move::Change::kListing});
}

// The node is off afterwards.
void Cluster::restore(const Move& move) {
    stop(move.node);
    Node& own = at(move.node);
    if (move.kind != Move::Kind::kRestoreFile) {
        own = move.kind == Move::Kind::kRestore ? state_.image : Node{};
    }
    own.file = state_.image.file;
    state_.diverged =
        move.kind == Move::Kind::kNewDisk && !cores_->descends(state_.lawful, own.file);
    state_.image = {};
    state_.restored = std::exchange(state_.imaged, Mask{0});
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
        case Move::Kind::kBootLate:
            return boot_late(move.node);
        case Move::Kind::kImage:
            state_.imaged = bit(move.node);
            state_.image = stopped(move.node);
            return;
        case Move::Kind::kSleep:
            ++state_.nights;
            change_sleepers(move.node, file(move.node).asleep | bit(move.node));
            return stop(move.node);
        case Move::Kind::kWake:
            ++state_.nights;
            return change_sleepers(move.node, without(file(move.node).asleep, bit(move.node)));
        case Move::Kind::kRetire:
            return retire(move.node);
        case Move::Kind::kRestore:
        case Move::Kind::kRestoreFile:
        case Move::Kind::kNewDisk:
            return restore(move);
        case Move::Kind::kOverride:
            state_.diverged =
                state_.diverged || (has(state_.restored, move.node) && is_outdated(move.node));
            state_.overridden |= at(move.node).ring;
            state_.starting = without(state_.starting, bit(move.node));
            return;
        case Move::Kind::kCopy:
            at(move.node).tree = 0;
            return restart(move.node, at(each(move.others).front()).file);
        case Move::Kind::kEmpty:
            stop(move.node);
            at(move.node) = {cores_->start_as_new(at(move.node).core), at(move.node).file};
            return restart(move.node, at(move.node).file);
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
    state_.may_need_command =
        site().sleeps &&
        (state_.may_need_command || move.kind == Move::Kind::kOverride ||
         move.kind == Move::Kind::kEditByHand || move.change == Move::Change::kEqualVotes);
    act(move);
    settle();
    check_needs_no_command();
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

// The nodes that ask it, although it does not list them.
Mask Cluster::askers_of(unsigned node) const {
    const Mask unlisted = site().sealed ? without(running(), file(node).listed()) : Mask{0};
    return those(unlisted, [&](unsigned other) { return has(heard_by(other), node); });
}

// A node learns of its new ring before it answers nodes outside.
bool Cluster::exchange(bool members_only) {
    bool changed = false;
    for (const unsigned node : each(running())) {
        Node& own = at(node);
        View view{own.core, {}, {}, own.ring, quorum(node), own.met_others};
        const Mask heard = heard_by(node) | askers_of(node);
        for (const unsigned other : each(heard & (members_only ? own.ring : kEveryNode))) {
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
    expect_safe(at(node).successors == 0, "a keeper gains quorum after a takeover");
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
    expect_safe(!has_draft(decision.about), "a draft travels");
    expect_safe(decision.saves || cores_->descends(number, at(node).file),
                "an edit is replaced without a copy");
    expect_safe(quorum(node) != Quorum::kMajority || has(at(node).ring, decision.about) ||
                    (has(state_.restored, node) && is_keeper(node)),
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

// ---- what the nodes report

// A removed node has to leave in any case.
void Cluster::check_needs_no_command() {
    const File& lawful = cores_->file(state_.lawful);
    if (site().sleeps && !state_.may_need_command && state_.cut == 0 &&
        without(lawful.listed(), lawful.asleep | running()) == 0 && !converged()) {
        expect_safe(std::ranges::count(commands(), Move::Kind::kLeave, &Move::kind) != 0,
                    "sleeping needs a command");
    }
}

void Cluster::check_finding(unsigned node) {
    const Decision& own = decisions_[node];
    const Decision& theirs = decisions_[own.about];
    expect_safe(own.finding != Notice::Kind::kRemoved || !has_draft(own.about),
                "a draft removes a node");
    expect(!healed() || !own.finding || !theirs.finding || theirs.about != node ||
               own.remedy.from == theirs.remedy.from,
           "two nodes name opposite commands");
}

}  // namespace reconfig::rejoin::explorer
