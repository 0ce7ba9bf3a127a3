#include "tests/reconfig/explorer/moves.h"

#include <algorithm>

#include "tests/reconfig/explorer/device.h"

namespace reconfig::rejoin::explorer {

namespace {

using enum Move::Kind;

// One node is added or removed, or all absent ones are removed. pvecm removes no member.
void add_edits(const Situation& now, Move edit, std::vector<Move>& found) {
    const Mask stay = edit.kind == kEdit ? now.at(edit.node).ring : bit(edit.node);
    found.push_back(edit);
    found.push_back({edit.kind, edit.node, 0,
                     now.site().sleeps ? Move::Change::kEqualVotes : Move::Change::kVotes});
    for (const unsigned other : each(without(bit(now.site().nodes) - 1U, stay))) {
        found.push_back({edit.kind, edit.node, bit(other), Move::Change::kListing});
    }
    if (const Mask absent = without(now.file(edit.node).listed(), stay); each(absent).size() > 1) {
        found.push_back({edit.kind, edit.node, absent, Move::Change::kListing});
    }
}

// With a device, the administrator gives pvecm's commands, or takes the device out by hand.
void add_commands(const Situation& now, std::uint8_t node, std::vector<Move>& found) {
    const File& file = now.file(node);
    const Mask ring = now.at(node).ring;
    const Quorum quorum = now.quorum(node);
    if (file.device != Device::kNone && ring == 0) {
        found.push_back({kEditByHand, node, 0, Move::Change::kDevice});
    } else if (file.device != Device::kNone &&
               (quorum != Quorum::kNone || !now.can_override(node))) {
        found.push_back({kRemoveDevice, node});
    }
    if (quorum == Quorum::kNone) {
        return;
    }
    if (file.device != Device::kNone && ring == bit(node) && quorum == Quorum::kMajority &&
        now.site().installer == Installer::kCfsd) {
        found.push_back({kRemoveDeviceAndDie, node});
    }
    if (file.device == Device::kNone && ring == file.listed() && ring != bit(node)) {
        found.push_back({kEdit, node, 0, Move::Change::kDevice});
    }
    found.push_back({kEdit, node});
    for (const unsigned other : each(without(bit(now.site().nodes) - 1U, ring))) {
        if (has(file.listed(), other)) {
            found.push_back({kEdit, node, bit(other), Move::Change::kListing});
        } else if (now.at(other).file == 0 &&
                   has(now.state().cut, other) == has(now.state().cut, node)) {
            found.push_back({kJoin, node, bit(other)});
        }
    }
}

// pvecm needs a majority without an override, in which all awake nodes run one file.
void add_nights(const Situation& now, std::uint8_t node, const Bounds& bounds,
                std::vector<Move>& found) {
    const File& file = now.file(node);
    const Mask ring = now.at(node).ring;
    const Mask awake = without(file.listed(), file.asleep);
    if (ring == 0 || now.quorum(node) != Quorum::kMajority || now.has_draft(node) ||
        (now.state().overridden & ring) != 0 ||
        without(ring | awake, ring & now.with_file_of(node)) != 0) {
        return;
    }
    const bool others_stay = without(awake, bit(node)) != 0;
    if (now.state().nights < bounds.nights && others_stay) {
        found.push_back({has(file.asleep, node) ? kWake : kSleep, node});
    }
    if (now.state().edits < bounds.edits && others_stay) {
        found.push_back({kRetire, node});
    }
}

void add_restores(const Situation& now, std::uint8_t node, std::vector<Move>& found) {
    if (now.state().imaged == 0) {
        found.push_back({kImage, node});
    } else if (has(now.state().imaged, node)) {
        found.insert(found.end(), {{kRestore, node}, {kRestoreFile, node}, {kNewDisk, node}});
    }
}

// On a node that is off. Only for an edit by hand that no host has any more.
void add_repetitions(const Situation& now, std::uint8_t node, std::vector<Move>& found) {
    for (const unsigned other : each(without(now.running(), bit(node)))) {
        const FileNo number = now.cores().replaced(now.at(other).core);
        const File& edit = now.cores().file(number);
        const auto has_it = [&](unsigned host) {
            return now.cores().descends(now.at(host).file, number) ||
                   now.cores().descends(now.at(host).tree, number);
        };
        if (edit.parent == now.at(node).file && has(edit.listed(), node) && edit.edit != 0 &&
            !edit.committed && those(kEveryNode, has_it) == 0) {
            found.push_back({kRepeatEdit, node, bit(other)});
        }
    }
}

// Nodes differ only in their ids and in Site::votes until one has slept, so the first edit of such
// a story is always made on node 1. A device favours that node, so node 2 may begin too.
void add_moves_of(const Situation& now, std::uint8_t node, const Bounds& bounds,
                  std::vector<Move>& found) {
    const State& state = now.state();
    const bool runs = now.at(node).ring != 0;
    const bool device = now.site().device != Device::kNone;
    const bool may_edit = state.edits < bounds.edits &&
                          (state.edits != 0 || state.nights != 0 || node <= (device ? 1 : 0)) &&
                          without(now.at(node).ring, now.with_file_of(node)) == 0;
    const bool stuck = runs && now.quorum(node) == Quorum::kNone;
    found.push_back({runs ? kStop : kStart, node});
    if (stuck && now.can_override(node)) {
        found.push_back({kOverride, node});
    }
    if (may_edit && device) {
        add_commands(now, node, found);
    } else if (may_edit && !stuck) {
        add_edits(now, {runs ? kEdit : kEditByHand, node}, found);
    }
    if (!runs) {
        add_repetitions(now, node, found);
    }
    if (!runs && (now.is_keeper(node) || now.file(node).device != Device::kNone)) {
        found.push_back({kBootLate, node});  // any other node gains no quorum alone
    }
    if (now.site().sleeps) {
        add_nights(now, node, bounds, found);
    }
    if (bounds.restores && state.restored == 0) {
        add_restores(now, node, found);
    }
}

// It is down, or only one side of the cut reaches it, or it is back.
void add_device_faults(const Situation& now, std::vector<Move>& found) {
    const auto all = static_cast<Mask>(bit(now.site().nodes) - 1U);
    const Mask cut = now.state().cut;
    for (Mask lost = 0; lost <= all; ++lost) {
        if (lost != now.state().without_device &&
            (lost == 0 || lost == all || lost == cut || lost == without(all, cut))) {
            found.push_back({kLoseDevice, 0, lost});
        }
    }
}

std::array<unsigned, kNodesMax> votes_while(const Site& site, const File& file, Mask asleep) {
    File target;
    for (const unsigned node : each(file.listed())) {
        target.votes[node] = 1;
    }
    const Mask awake = without(file.listed(), asleep);
    const unsigned keeper =
        std::ranges::max(each(awake), {}, [&file](unsigned node) { return file.votes[node]; });
    while (!target.is_majority(awake)) {
        ++target.votes[keeper];
    }
    target.votes[keeper] += awake == bit(keeper) && asleep != 0 ? site.reserve : 0;
    return target.votes;
}

}  // namespace

std::string text(const Move& move) {
    const std::string node = names(bit(move.node));
    const std::string others = names(move.others);
    const std::array<std::string, 5> changes{"an option", "own votes", "the entry of " + others,
                                             "all votes to 1", "the entry of the device"};
    const std::string edit = "edit " + changes[static_cast<unsigned>(move.change)] + " on " + node;
    const std::array<std::string, 23> texts{
        others.empty() ? "heal" : "cut off " + others,
        "stop " + node,
        "start " + node,
        "boot " + node + " behind a late port",
        "take an image of " + node,
        others.empty() ? "all reach the device" : "part the device from " + others,
        "override on " + node,
        edit,
        edit + " by hand",
        "copy the file of " + others + " to " + node,
        "apply on " + node,
        "leave on " + node,
        "restart " + node + " without its files",
        "sleep " + node,
        "wake " + node,
        "remove " + node + ", which leaves",
        "restore " + node,
        "restore only the file of " + node,
        "restore the file of " + node + " to a new disk",
        "add " + others + " on " + node,
        "remove the device on " + node,
        "remove the device on " + node + ", which loses power",
        "repeat the edit of " + others + " on " + node};
    return texts[static_cast<unsigned>(move.kind)];
}

std::vector<Move> moves_in(const Situation& now, const Bounds& bounds) {
    std::vector<Move> found;
    for (Mask side = 0; side < bit(now.site().nodes - 1); ++side) {
        if (side != now.state().cut) {
            found.push_back({kCut, 0, side});
        }
    }
    if (now.site().device != Device::kNone) {
        add_device_faults(now, found);
    }
    for (std::uint8_t node = 0; node < kNodesMax; ++node) {
        if (now.at(node).file != 0) {
            add_moves_of(now, node, bounds, found);
        }
    }
    return found;
}

File edited_by(const Situation& now, const Move& move) {
    File next = now.file(move.node);
    next.version = std::max(next.version, now.cores().file(now.at(move.node).tree).version) + 1;
    next.parent = now.at(move.node).file;
    next.edit = move.kind == Move::Kind::kApply ? 0 : now.state().edits + 1;
    next.votes[move.node] += move.change == Move::Change::kVotes ? now.site().nodes - 1 : 0;
    for (const unsigned other : each(move.change == Move::Change::kListing ? move.others : 0)) {
        next.votes[other] = next.votes[other] == 0 ? 1 : 0;
    }
    for (const unsigned node : each(move.change == Move::Change::kEqualVotes ? next.listed() : 0)) {
        next.votes[node] = 1;
    }
    next.asleep &= move.change == Move::Change::kEqualVotes ? Mask{0} : next.listed();
    return now.site().device != Device::kNone ? with_device_part(now, move, next) : next;
}

File next_sleep_step(const Site& site, const File& file, Mask asleep) {
    const auto target = votes_while(site, file, asleep);
    const Mask gain = those(kEveryNode, [&](unsigned n) { return file.votes[n] < target[n]; });
    const Mask lose = those(kEveryNode, [&](unsigned n) { return file.votes[n] > target[n]; });
    File next = file;
    if (gain != 0) {
        ++next.votes[each(gain).front()];
    } else if (lose != 0) {
        --next.votes[each(lose).front()];
    }
    next.asleep = next.votes == target ? asleep : static_cast<Mask>(file.asleep & asleep);
    return next;
}

}  // namespace reconfig::rejoin::explorer
