#include "tests/reconfig/explorer/device.h"

#include <algorithm>
#include <tuple>

namespace reconfig::rejoin::explorer {

namespace {

bool needs_device(const Situation& now, unsigned node) {
    return now.file(node).device != Device::kNone &&
           !now.file(node).is_majority_of_nodes(now.at(node).ring);
}

// Whether the two rings would be one with quorum by the file of `other`. A node knows the votes of
// that file only if they are its own.
bool could_merge(const Situation& now, unsigned node, unsigned other) {
    const Mask both = now.at(node).ring | now.at(other).ring;
    const File& theirs = now.file(other);
    return now.site().sealed && without(both, theirs.listed()) == 0 &&
           (now.quorum(other) != Quorum::kNone ||
            (theirs.votes == now.file(node).votes && theirs.is_majority(both)));
}

bool has_to_yield(const Situation& now, unsigned node, unsigned other) {
    const Mask side = now.at(other).ring & now.file(node).listed();
    const bool may_keep =
        outlasted_of(now, node, side) != 0 || without(side, now.at(node).refused) == 0;
    // A ring that has united two rival files stands for both. One of them may lack this node's
    // edit.
    const FileNo branch = now.state().branch;
    const bool rival = branch != 0 && !now.cores().descends(branch, now.at(node).file);
    return needs_device(now, node) && !now.has_draft(other) && !rival &&
           now.cores().has_dropped_device(now.at(other).file, now.at(node).file) &&
           (!may_keep || could_merge(now, node, other));
}

// Of two rival successors, one may have removed the node. Their own difference needs a command.
bool hears_its_removal(const Situation& now, unsigned node) {
    return std::ranges::any_of(each(now.in_reach_of(node)), [&](unsigned other) {
        return !now.has_draft(other) && !has(now.file(other).listed(), node) &&
               now.file(other).version > now.file(node).version;
    });
}

// The nodes whose rings the move itself may cost their quorum or their file.
Mask touched_by(const Situation& before, const Move& move) {
    switch (move.kind) {
        case Move::Kind::kCut:
            return those(before.running(), [&](unsigned node) {
                const Mask ring = before.at(node).ring;
                return (ring & move.others) != 0 && without(ring, move.others) != 0;
            });
        case Move::Kind::kLoseDevice:
            return move.others;
        default:
            return bit(move.node);
    }
}

}  // namespace

// pvecm chooses the algorithm by the number of nodes.
File with_device_part(const Situation& now, const Move& move, File next) {
    const bool changes = move.change == Move::Change::kDevice;
    if (changes && move.kind == Move::Kind::kEdit && next.device == Device::kNone) {
        next.device = each(next.listed()).size() % 2 == 0 ? Device::kFfsplit : Device::kLms;
    } else if (changes) {
        next.device = Device::kNone;
    }
    const Quorum quorum = now.quorum(move.node);
    const bool unaided = now.file(move.node).is_majority(now.at(move.node).ring);
    next.by_device = quorum == Quorum::kMajority && !unaided;
    next.committed = now.site().installer == Installer::kCfsd && quorum != Quorum::kNone &&
                     (unaided || next.by_device || (changes && next.device == Device::kNone));
    return next;
}

// As corosync-qnetd: the largest ring, then the one that has the vote, then the lowest id.
Mask choice_of_device(const Situation& now) {
    if (now.site().device == Device::kNone) {
        return 0;
    }
    const Mask clients =
        those(without(now.running(), now.state().without_device),
              [&](unsigned node) { return now.file(node).device != Device::kNone; });
    const auto rank = [&](unsigned node) {
        const Mask ring = now.at(node).ring;
        return std::tuple(each(ring).size(), each(ring & clients).size(),
                          (ring & now.state().voted_for) != 0);
    };
    const Mask fit = those(clients, [&](unsigned node) {
        const File& file = now.file(node);
        return file.device == Device::kLms ||
               2 * file.votes_of(now.at(node).ring) >= file.votes_of(kEveryNode);
    });
    return fit != 0 ? now.at(std::ranges::max(each(fit), {}, rank)).ring & clients : 0;
}

Mask outlasted_of(const Situation& now, unsigned node, Mask side) {
    Mask outlasted = 0;
    for (const unsigned member : each(now.at(node).ring)) {
        outlasted |= now.at(member).outlasted;
    }
    return outlasted & side;
}

// Against a file that has not dropped the device, its vote makes a majority like any other.
bool may_refuse(const Situation& now, unsigned node, unsigned other) {
    const bool dropped = now.cores().has_dropped_device(now.at(other).file, now.at(node).file);
    if (!dropped || !needs_device(now, node)) {
        return !now.has_draft(other) && has(now.at(node).outvoted, other);
    }
    return !now.has_draft(other) && outlasted_of(now, node, now.at(other).ring) != 0;
}

bool may_yield(const Situation& now, unsigned node, unsigned other) {
    const FileNo own = now.at(node).file;
    const FileNo theirs = now.at(other).file;
    return needs_device(now, node) && now.file(other).device == Device::kNone &&
           (now.cores().descends(theirs, own) || is_twin_of(now.cores(), own, theirs));
}

bool is_twin_of(const Cores& cores, FileNo one, FileNo rival) {
    const File& own = cores.file(one);
    return !cores.descends(rival, one) &&
           (cores.descends(rival, own.parent) ? own.by_device
                                              : is_twin_of(cores, own.parent, rival));
}

namespace {

const char* wrong_between(const Situation& now, unsigned node, unsigned other) {
    const bool stale = has_to_yield(now, node, other);
    const bool quorate = now.quorum(node) != Quorum::kNone;
    const bool alike = now.at(node).file == now.at(other).file;
    if ((stale || alike) && quorate && now.quorum(other) != Quorum::kNone) {
        return outlasted_of(now, node, now.at(other).ring) == 0
                   ? "two rings keep quorum on a sound network"
                   : "two rings keep quorum after a cut";
    }
    if (stale && quorate) {
        return "only a stale node has quorum";
    }
    if (stale && could_merge(now, node, other) && !hears_its_removal(now, node)) {
        return "a stale node needs a command";
    }
    return nullptr;
}

}  // namespace

const char* wrong_side(const Situation& now) {
    const char* wrong = nullptr;
    for (const unsigned node : each(now.running())) {
        for (const unsigned other : each(without(now.in_reach_of(node), now.at(node).ring))) {
            wrong = wrong != nullptr ? wrong : wrong_between(now, node, other);
        }
    }
    return wrong;
}

const char* harm_to_working_ring(const Situation& before, const Move& move, const Situation& now,
                                 Mask removed, Mask left_out) {
    const Mask touched = touched_by(before, move);
    for (const unsigned node : each(before.quorate())) {
        const Mask ring = before.at(node).ring;
        const auto may_replace_it = [&](unsigned other) {
            return (!now.cores().descends(before.at(node).file, now.at(other).file) ||
                    outlasted_of(before, other, ring) != 0) &&
                   outlasted_of(before, node, bit(other)) == 0 &&
                   has(before.file(node).listed(), other);
        };
        if ((ring & touched) != 0 || those(without(now.running(), ring), may_replace_it) != 0) {
            continue;
        }
        if (has(removed, node)) {
            return "a ring that has worked all along is removed";
        }
        const bool lost_vote = now.at(node).file == before.at(node).file &&
                               has(before.state().voted_for, node) &&
                               !has(now.state().voted_for, node);
        if (now.quorum(node) == Quorum::kNone && !lost_vote && !has(left_out, node)) {
            return "a ring that has worked all along loses quorum";
        }
    }
    return nullptr;
}

}  // namespace reconfig::rejoin::explorer
