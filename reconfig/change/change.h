// Change: plans a change of corosync.conf, and says what to do next. pvecm and the simulated
// administrator both run this loop, under the cluster's lock:
//
//     Change change{request};
//     for (;;) {
//         const Action action = change.next(observe());
//         Refuse:      stop; nothing was written
//         Write:       write that layout with a higher version, then change.written(version)
//         SetExpected: set the expected votes
//         Wait:        observe again; after a timeout, stop unless change.undo()
//         Done:        stop
//     }
//
// Every stage is a layout in which the cluster can stay, and from which a node that is cut off can
// return. No progress is stored: a new Change from the present layout finishes an interrupted one.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "reconfig/change/rules.h"

namespace reconfig::change {

struct Request {
    Layout from = {};           // of the cluster's file
    std::uint64_t version = 0;  // of that file
    Layout to = {};
    // An interrupted run has written `to` already. Only the waiting is left.
    bool written = false;
    // A new node that is about to start. Its vote counts.
    NodeId joining = kNoNode;
    // Nodes that the administrator declares to be off. If no others are missing, the expected votes
    // may be lowered.
    Nodes off = {};
    // A new key or quorum device: every node must be online and run `version`.
    bool concerns_all = false;
    // This link gets new addresses. They are tested, and undo() takes them back. If it is the only
    // link, spare_link() carries the ring meanwhile.
    std::optional<LinkId> tested_link = {};
    // Nodes that are not on its network, and only repeat their address of another link.
    Nodes untested = {};
    // The layout before an interrupted run gave `from` its untested addresses, if that is known.
    std::optional<Layout> origin = {};
    // Skips all checks. Each step still waits for the members to run the one before.
    bool force = false;
};

// In the order in which a change passes them. Most changes have only the first and the last.
enum class Stage : std::uint8_t {
    kOrigin,
    kSpareAdded,  // the origin, and the spare link with the new addresses
    kMoved,       // the target, and the spare link
    kTarget,
};

[[nodiscard]] constexpr LinkId spare_link(LinkId link) {
    return link == LinkId{7} ? LinkId{0} : LinkId{7};
}

struct Refuse {
    Obstacle why;
};
struct Wait {
    Obstacle why;
};
struct Write {
    Stage stage = Stage::kTarget;
    Layout layout;
};
struct SetExpected {
    std::uint32_t votes = 0;
};
struct Done {};
using Action = std::variant<Refuse, Wait, Write, SetExpected, Done>;

class Change {
  public:
    explicit Change(Request request);

    // The writes that are still to come.
    [[nodiscard]] const std::vector<Write>& steps() const { return steps_; }

    [[nodiscard]] Action next(const Observation& seen);
    // The Write that next() returned is in the cluster's file.
    void written(std::uint64_t version);
    // After a Wait has lasted too long: turns back to the origin, if the change is at a stage from
    // which that is safe and useful. Done then means that the change was undone.
    [[nodiscard]] bool undo();

  private:
    // The conditions for writing the first step.
    [[nodiscard]] std::optional<Action> admit(const Observation& seen);
    [[nodiscard]] std::optional<Action> regain_quorum(const Observation& seen) const;
    [[nodiscard]] Check check_result(const Observation& seen) const;
    // The conditions for counting the last write as complete.
    [[nodiscard]] std::optional<Action> settle(const Observation& seen);
    [[nodiscard]] std::optional<Action> keep_override(const Observation& seen);
    [[nodiscard]] Check check_new_addresses(const Observation& seen) const;
    [[nodiscard]] bool only_off_nodes_missing(const Layout& layout, const Observation& seen) const;

    Request request_;
    Write current_;              // what the cluster's file holds
    std::uint64_t version_ = 0;  // of `current_`
    std::vector<Write> steps_;
    std::vector<Write> way_back_;  // the stages before `current_`, the latest first
    bool wrote_ = false;           // this run has written a step
    bool undoing_ = false;
    // The next step returns to the layout before this run's last write. Every node has one of the
    // two, so it needs no check.
    bool reverting_ = false;
    bool unreached_ = false;  // next() last waited for the new addresses to work
    // A reload with new votes ends an override. If the result needs one, it is set again while no
    // nodes but `excused_` are missing.
    std::optional<Nodes> excused_;
    bool override_set_ = false;
};

}  // namespace reconfig::change
