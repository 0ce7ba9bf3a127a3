// Situation: one state of the explorer, and the questions that moves and properties ask of it.
#pragma once

#include <string>

#include "tests/reconfig/explorer/cores.h"

namespace reconfig::rejoin::explorer {

inline constexpr Mask kEveryNode = (1U << kNodesMax) - 1;

[[nodiscard]] std::string names(Mask nodes);

template <typename Predicate>
Mask those(unsigned nodes, Predicate wanted) {
    Mask found = 0;
    for (unsigned node = 0; node < kNodesMax; ++node) {
        found |= has(nodes, node) && wanted(node) ? bit(node) : Mask{0};
    }
    return found;
}

struct Node {
    CoreNo core = 0;
    FileNo file = 0;  // 0: the node is in no cluster
    FileNo tree = 0;  // the file in its replica; 0: it takes that of the others
    Mask ring = 0;    // 0: it is off
    bool met_others = false;
    Mask outvoted = 0;  // absent from its last majority since its start
    Mask ignored = 0;   // outvoted nodes that it has heard with another file
    // The next two are only set where nodes sleep.
    Mask left_behind = 0;  // as `outvoted`, but it outlasts a restart
    Mask successors = 0;   // those that it has heard with an override, as a starting keeper
    // The next two are only set with a device.
    Mask outlasted = 0;  // it has had quorum ever since it last shared a ring with these
    Mask refused = 0;    // it has rightly kept its file against theirs, and stored that

    friend bool operator==(const Node&, const Node&) = default;
};

// States are hashed by their bytes, so it has no padding.
struct State {
    std::array<Node, kNodesMax> nodes{};
    FileNo lawful = 0;  // the last of the files that each had a majority of the one before
    Mask cut = 0;       // these hear only each other
    Mask overridden = 0;
    Mask service = 0;    // the last ring with a majority by `lawful`, while it is in service
    Mask witnesses = 0;  // its members that have not restarted since
    Mask drafts = 0;     // by File::edit
    std::uint8_t edits = 0;
    FileNo served = 0;  // the file of `service`
    Mask starting = 0;  // these are allowed no quorum yet, or have given it up
    Mask imaged = 0;    // the node whose earlier state is `image`
    Node image{};
    Mask restored = 0;
    std::uint8_t nights = 0;  // counts sleeping and waking
    // The story has had an override, an edit by hand or one of votes. Only set where nodes sleep.
    bool may_need_command = false;
    // After a restore, a side has changed an old file, or has quorum by it without a keeper.
    // Or a new disk has lost the mark of a forced file. Only the commands are judged then.
    bool diverged = false;
    Mask without_device = 0;  // these cannot reach it
    Mask voted_for = 0;       // by the device
    // Only set with a device: the last common file of two rival ones that have met in a ring.
    FileNo branch = 0;
    // By File::edit: those that a lone node has forced by hand.
    std::uint16_t rescues = 0;
    // Since their start, these have been in a majority that needed several nodes, or a member has
    // left their ring while one node was a majority alone.
    std::uint16_t present = 0;

    friend bool operator==(const State&, const State&) = default;
};

class Situation {
  public:
    Situation(Cores& cores, const State& state) : cores_(&cores), state_(state) {}

    [[nodiscard]] const State& state() const { return state_; }
    [[nodiscard]] const Site& site() const { return cores_->site(); }
    [[nodiscard]] const Node& at(unsigned node) const { return state_.nodes[node]; }
    [[nodiscard]] const Cores& cores() const { return *cores_; }
    [[nodiscard]] const File& file(unsigned node) const { return cores_->file(at(node).file); }
    [[nodiscard]] bool has_draft(unsigned node) const {
        return has(state_.drafts, file(node).edit);
    }
    // Whether a later file than its own has become lawful.
    [[nodiscard]] bool is_outdated(unsigned node) const;
    // Whether it keeps the votes, and is a majority alone.
    [[nodiscard]] bool is_keeper(unsigned node) const;
    // What is on its disk.
    [[nodiscard]] Node stopped(unsigned node) const;
    [[nodiscard]] Mask running() const;
    // The nodes that it asks, and that no cut keeps from it.
    [[nodiscard]] Mask in_reach_of(unsigned node) const;
    [[nodiscard]] Mask with_file_of(unsigned node) const;
    [[nodiscard]] Quorum quorum(unsigned node) const;
    // votequorum always expects the device's votes, so they can outweigh an override.
    [[nodiscard]] bool can_override(unsigned node) const {
        return file(node).votes_of(at(node).ring) > file(node).device_votes();
    }
    [[nodiscard]] Mask quorate() const;
    [[nodiscard]] bool healed() const;
    // Each node is in a ring with all running nodes that it lists, and they have one file.
    [[nodiscard]] bool converged() const;
    [[nodiscard]] std::string text() const;

  private:
    // These change the state.
    friend class Account;
    friend class Cluster;

    Cores* cores_;
    State state_;
};

}  // namespace reconfig::rejoin::explorer
