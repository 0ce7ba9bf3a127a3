#include "tests/cfs/explorer/story.h"

#include <algorithm>

#include "tests/cfs/explorer/fingerprint.h"

namespace cfs::explorer {

using Kind = Move::Kind;

Story::Story(const Configuration& configuration) : network_(configuration) {
    network_.connect_all();
    play({Kind::kWrite, only(1)});
    for (const Machine& machine : network_.machines()) {
        snapshots_.push_back(machine.disk());
    }
    // Two writes, since a disk cannot show that its last write was acknowledged.
    play({Kind::kWrite, only(1)});
    play({Kind::kWrite, only(1)});
}

// ---- the moves that are possible ----------------------------------------------------------------

std::vector<Move> Story::moves() const {
    std::vector<Move> moves;
    if (ran_for_long_) {
        return moves;
    }
    add_connections(moves);
    for (const Machine& machine : network_.machines()) {
        const NodeSet ring = network_.membership(machine.node()).ring;
        if (ring != 0 && lowest(ring) == machine.node()) {
            add_moves_of_ring(ring, moves);
        }
        add_moves_of_node(machine, moves);
    }
    return moves;
}

// The device is out of reach of all nodes only when each node is cut off.
void Story::add_connections(std::vector<Move>& moves) const {
    const Configuration& configuration = network_.configuration();
    const bool has_device = configuration.quorum == Configuration::Quorum::kDevice;
    for (NodeSet together = 0; together <= configuration.all(); ++together) {
        if (std::has_single_bit(together)) {
            continue;
        }
        moves.push_back({Kind::kConnect, together, has_device ? together : NodeSet{}});
        auto alone = static_cast<NodeSet>(configuration.all() & ~together);
        for (; has_device && alone != 0; alone &= static_cast<NodeSet>(alone - 1)) {
            moves.push_back({Kind::kConnect, together, only(lowest(alone))});
        }
    }
}

void Story::add_moves_of_ring(NodeSet ring, std::vector<Move>& moves) const {
    const unsigned first = lowest(ring);
    const Status& status = network_.machine(first).replica().status();
    const bool writable = status.obstacle == Obstacle::kNone;
    const bool lacks_nodes = ring != network_.configuration().all();
    if (writable) {
        moves.push_back({Kind::kWrite, only(first)});
    } else if (lacks_nodes && !network_.membership(first).overridden) {
        moves.push_back({Kind::kOverride, ring});
    }
    if (writable && lacks_nodes && network_.configuration().long_absences) {
        moves.push_back({Kind::kLongRun, only(first)});
    }
    for (const Side& side : status.sides) {
        moves.push_back({Kind::kKeep, only(raw(side.nodes.front()))});
    }
    if (!std::has_single_bit(ring)) {
        moves.push_back({Kind::kPowerLoss, ring});
        moves.push_back({Kind::kBacklogLoss, ring});
    }
}

void Story::add_moves_of_node(const Machine& machine, std::vector<Move>& moves) const {
    const NodeSet node = only(machine.node());
    if (machine.is_on()) {
        moves.push_back({Kind::kPowerLoss, node});
        moves.push_back({Kind::kBacklogLoss, node});
    }
    if (machine.is_on() && machine.replica().writable() &&
        network_.membership(machine.node()).ring != node) {
        moves.push_back({Kind::kInterruptedWrite, node});
        if (network_.configuration().abandoned_writes) {
            moves.push_back({Kind::kAbandonedWrites, node});
        }
    }
    moves.push_back({Kind::kRollback, node});
    moves.push_back({Kind::kEmpty, node});
    if (machine.disk().files != 0) {
        moves.push_back({Kind::kImport, node});
    }
}

// ---- playing ------------------------------------------------------------------------------------

void Story::play(const Move& move) {
    switch (move.kind) {
        case Kind::kWrite:
        case Kind::kInterruptedWrite:
            write(lowest(move.nodes), move.kind == Kind::kInterruptedWrite);
            break;
        case Kind::kAbandonedWrites:
            abandon_writes(lowest(move.nodes));
            break;
        case Kind::kConnect:
            network_.connect(move.nodes, move.device);
            break;
        case Kind::kOverride:
            network_.override_votes(move.nodes);
            overridden_ = true;
            break;
        case Kind::kKeep:
            network_.request(lowest(move.nodes), Keep{0, NodeId{lowest(move.nodes)}});
            break;
        case Kind::kPowerLoss:
            network_.power_off(move.nodes);
            break;
        case Kind::kLongRun:
            run_for_long(lowest(move.nodes));
            break;
        default:
            lose_disks(move);
    }
    for (const Machine& machine : network_.machines()) {
        // The cluster's files replace an import without saving it, since config.db still has it.
        held_.at(machine.node() - 1) |= machine.disk().imported ? 0 : machine.disk().files;
        overridden_ = overridden_ || machine.saw_override();
        // Abandoned writes count once their only holder has gone on with them under an override.
        if (machine.is_on() && machine.replica().status().automatic_override) {
            const FileSet shared =
                network_.machine(1).disk().files & network_.machine(2).disk().files;
            forked_ = forked_ || (machine.disk().files & abandoned_ & ~shared) != 0;
        }
    }
}

void Story::write(unsigned node, bool interrupted) {
    const FileSet file = FileSet{1} << writes_;
    forked_ = forked_ || (network_.machine(node).disk().files | abandoned_) != file - 1;
    const std::string name = file_name(writes_++);
    const Submit submit{file, 1000 + writes_, Create{kRootInode, name, true}};
    if (interrupted) {
        network_.interrupt_request(node, submit);
    } else {
        network_.request(node, submit);
    }
}

// Enough to outweigh the next write.
void Story::abandon_writes(unsigned node) {
    for (int count = 0; count < 3; ++count) {
        const FileSet file = FileSet{1} << writes_;
        const std::string name = file_name(writes_++);
        abandoned_ |= file;
        Machine& machine = network_.machine(node);
        machine.step(Submit{file, 1000 + writes_, Create{kRootInode, name, true}, true, file});
        machine.pass(std::chrono::milliseconds{20});  // until it is sent
        machine.step(CallerGone{file});
    }
    network_.cut_off_sender(node);
}

// The operations fail, so they fill the history and are no writes.
void Story::run_for_long(unsigned node) {
    for (std::size_t done = 0; done < kHistoryMin + kHistoryStep; done += kHistoryStep) {
        const Submit submit{0, 1000 + writes_, Unlink{kRootInode, "missing"}};
        for (std::size_t i = 1; i < kHistoryStep; ++i) {
            network_.machine(node).step(submit);
        }
        network_.request(node, submit);
    }
    ran_for_long_ = true;
}

Disk Story::disk_after(Kind kind, const Machine& machine) const {
    switch (kind) {
        case Kind::kBacklogLoss:
            return machine.disk_without_backlog();
        case Kind::kRollback:
            return snapshots_[machine.node() - 1];
        case Kind::kImport:
            return machine.disk().as_import();
        default:
            return {};
    }
}

void Story::lose_disks(const Move& move) {
    for (unsigned node = 1; node <= network_.configuration().nodes; ++node) {
        if ((move.nodes & only(node)) == 0) {
            continue;
        }
        Machine& machine = network_.machine(node);
        const Disk disk = disk_after(move.kind, machine);
        const FileSet left = disk.imported ? 0 : disk.files | disk.saved;
        taken_ |= held_.at(node - 1) & ~left;
        held_.at(node - 1) &= left;
        machine.power_off();
        machine.replace_disk(disk);
    }
    network_.power_off(move.nodes);
    const bool replaces = move.kind == Kind::kEmpty || move.kind == Kind::kImport;
    replaced_ = replaced_ || replaces;
    rolled_back_ = rolled_back_ || !replaces;
}

// `pvecm explain` names the first of the nodes that have written (health/file_problems.cc).
std::optional<Move> Story::end() {
    network_.connect_all();
    const Status& status = network_.machine(1).replica().status();
    if (status.obstacle != Obstacle::kConflict || status.waiting_for.empty()) {
        return std::nullopt;
    }
    conflict_ = true;
    const NodeId kept = status.waiting_for.front();
    network_.request(1, Keep{0, kept});
    return Move{Kind::kKeep, only(raw(kept))};
}

// ---- the properties -----------------------------------------------------------------------------

FileSet Story::acknowledged() const {
    FileSet files = 0;
    for (const Machine& machine : network_.machines()) {
        files |= machine.acknowledged();
    }
    return files;
}

FileSet Story::destroyed() const { return taken_ & ~(held_[0] | held_[1] | held_[2]); }

// All meetings of the story as one, so without versions. With two_node, both nodes may write while
// they are apart. Beside a replaced database, an override need not know of the other side's writes.
sim::oracle::Meeting Story::meeting() const {
    const bool two_node = network_.configuration().quorum == Configuration::Quorum::kTwoNode;
    return {.overridden = overridden_ || (two_node && forked_),
            .forgotten = rolled_back_ || (replaced_ && overridden_),
            .kept = {.wrote = forked_}};
}

std::string_view Story::broken_invariant() const {
    for (const Machine& machine : network_.machines()) {
        if (!machine.broken_invariant().empty()) {
            return machine.broken_invariant();
        }
    }
    return network_.is_restless() ? "a ring never comes to rest" : "";
}

sim::oracle::Verdict Story::violation() const {
    namespace oracle = sim::oracle;
    std::vector<oracle::Ending> endings;
    FileSet saved = 0;
    for (const Machine& machine : network_.machines()) {
        const Replica& replica = machine.replica();
        endings.push_back(
            {replica.writable(), replica.state().digest().words[0] ^ machine.disk().files});
        saved |= machine.disk().saved;
    }
    oracle::Verdict breach = oracle::judge_ending(endings);
    for (unsigned file = 0; !breach && file < writes_; ++file) {
        const auto is_in = [file](FileSet files) { return (files >> file & 1U) != 0; };
        const auto reply =
            is_in(acknowledged()) ? oracle::Reply::kAcknowledged : oracle::Reply::kUncertain;
        breach = oracle::judge({.name = file_name(file),
                                .reply = reply,
                                .effects = is_in(network_.machine(1).disk().files) ? 1U : 0U,
                                .saved = is_in(saved),
                                .destroyed = is_in(destroyed())},
                               meeting());
    }
    if (!breach && conflict_) {
        breach =
            oracle::judge_conflict({.forgotten = rolled_back_ || replaced_, .both_wrote = forked_});
    }
    if (!breach && !broken_invariant().empty()) {
        return oracle::Breach{"S24", std::string(broken_invariant())};
    }
    return breach;
}

// ---- descriptions -------------------------------------------------------------------------------

Fingerprints Story::take_fingerprints() {
    Fingerprint print(network_.configuration().long_absences);
    // Stories that the oracle judges alike are merged.
    const bool all_stay = !meeting().overridden && !meeting().forgotten;
    const bool one_writer = !forked_ && !rolled_back_ && !replaced_;
    print.add({acknowledged() & ~destroyed(), all_stay, one_writer, !broken_invariant().empty()});
    for (const Machine& machine : network_.machines()) {
        const unsigned node = machine.node();
        print.add({held_.at(node - 1), machine.is_on(), network_.is_override_due(node)});
        print.add(machine.disk());
        if (machine.is_on()) {
            print.add(network_.take_hello(node));
        }
    }
    const std::uint64_t ending = print.value();
    print.add({writes_, acknowledged(), abandoned_});
    for (const Machine& machine : network_.machines()) {
        const Network::Membership& member = network_.membership(machine.node());
        print.add({member.ring, member.has_device, member.overridden, member.has_seen_all});
        if (machine.is_on()) {
            print.add(machine.disk_without_backlog());
            print.add_ring_number(network_.configuration().files_follow_quorum ? member.ring_number
                                                                               : 0);
        }
    }
    // Every story has the same snapshots, but it matters which disks still share their names.
    print.add(snapshots_.front());
    return {ending, print.value()};
}

std::uint64_t Story::outcome() const {
    Fingerprint print(false);
    for (const Machine& machine : network_.machines()) {
        print.add(
            {machine.disk().files, machine.disk().saved, machine.replica().snapshot().version()});
    }
    return print.value();
}

std::string Story::nodes_state() const {
    std::string lines;
    for (const Machine& machine : network_.machines()) {
        lines += "       " + nodes_text(only(machine.node())) + " has " +
                 files_text(machine.disk().files);
        if (machine.disk().saved != 0) {
            lines += "; has saved " + files_text(machine.disk().saved);
        }
        if (!machine.is_on()) {
            lines += "; is off\n";
        } else if (const Status& status = machine.replica().status();
                   machine.replica().writable()) {
            lines += "; is writable in epoch " + std::to_string(status.epoch) +
                     (status.automatic_override ? ", an automatic override\n" : "\n");
        } else {
            lines += std::string("; is read-only: ") + to_string(status.obstacle) + "\n";
        }
    }
    return lines;
}

}  // namespace cfs::explorer
