// Cluster: one state of the explorer, and what a fault or an administrator's action makes of it.
//
// Rings, votequorum and the tree are models; messages arrive at once. The properties are judged by
// the cluster's own account of the story, never by what the nodes believe.
#pragma once

#include <string>

#include "tests/reconfig/explorer/cores.h"

namespace reconfig::rejoin::explorer {

struct Node {
    CoreNo core = 0;
    FileNo file = 0;  // 0: the node is in no cluster
    FileNo tree = 0;  // the file in its replica; 0: it takes that of the others
    Mask ring = 0;    // 0: it is off
    bool met_others = false;
    Mask outvoted = 0;  // absent from its last majority since its start
    Mask ignored = 0;   // outvoted nodes that it has heard with another file

    friend bool operator==(const Node&, const Node&) = default;
};

struct State {
    std::array<Node, kNodesMax> nodes{};
    FileNo lawful = 0;  // the last of the files that each had a majority of the one before
    Mask cut = 0;       // these hear only each other
    Mask overridden = 0;
    Mask service = 0;    // the last ring with a majority by `lawful`, while it is in service
    Mask witnesses = 0;  // its members that have not restarted since
    Mask drafts = 0;     // by File::edit
    std::uint8_t edits = 0;
    FileNo served = 0;         // the file of `service`
    Mask starting = 0;         // these have not been allowed any quorum since their start
    std::uint8_t padding = 0;  // states are hashed by their bytes

    friend bool operator==(const State&, const State&) = default;
};

struct Move {
    enum class Kind : std::uint8_t {
        kCut,
        kStop,
        kStart,
        kOverride,
        kEdit,
        kEditByHand,
        kCopy,
        kApply,
        kLeave
    };
    enum class Change : std::uint8_t { kOptions, kVotes, kListing };
    Kind kind{};
    std::uint8_t node = 0;
    Mask others = 0;  // cut off, added or removed, or the source of the copy
    Change change{};
};
[[nodiscard]] std::string text(const Move& move);

class Cluster {
  public:
    // All listed nodes run the first file in one ring.
    explicit Cluster(Cores& cores);
    Cluster(Cores& cores, const State& state) : cores_(&cores), state_(state) {}

    [[nodiscard]] std::vector<Move> moves(unsigned edits_max) const;
    // Lets the nodes react until nothing changes.
    void play(const Move& move);

    [[nodiscard]] const State& state() const { return state_; }
    // The property that the last move broke; null if none.
    [[nodiscard]] const char* violation() const { return violation_; }
    [[nodiscard]] bool healed() const;
    // Each node is in a ring with all running nodes that it lists, and they have one file.
    [[nodiscard]] bool converged() const;
    // Those that the nodes name after the last move.
    [[nodiscard]] std::vector<Move> commands() const;
    [[nodiscard]] std::string text() const;

  private:
    [[nodiscard]] const Node& at(unsigned node) const { return state_.nodes[node]; }
    [[nodiscard]] Node& at(unsigned node) { return state_.nodes[node]; }
    [[nodiscard]] const File& file(unsigned node) const { return cores_->file(at(node).file); }
    [[nodiscard]] bool has_draft(unsigned node) const {
        return has(state_.drafts, file(node).edit);
    }
    [[nodiscard]] Mask running() const;
    [[nodiscard]] Mask heard_by(unsigned node) const;
    [[nodiscard]] Mask with_file_of(unsigned node) const;
    [[nodiscard]] Quorum quorum(unsigned node) const;
    [[nodiscard]] Mask quorate() const;
    void add_edits(Move edit, std::vector<Move>& found) const;

    void act(const Move& move);
    void split(Mask side);
    void stop(unsigned node);
    void restart(unsigned node, FileNo number);
    void load(unsigned node, FileNo number);
    void edit(const Move& move);

    void settle();
    bool exchange(bool members_only);
    [[nodiscard]] bool finish_start(unsigned node);
    [[nodiscard]] bool fetch(unsigned node);
    [[nodiscard]] bool install(unsigned node);
    [[nodiscard]] bool drop_member(unsigned node);
    [[nodiscard]] bool merge(unsigned node);

    void expect(bool holds, const char* otherwise);
    void account(unsigned node);
    void check_service();
    void check_new_quorum(unsigned node, Mask quorate_before);
    void check_finding(unsigned node);

    Cores* cores_;
    State state_;
    std::array<Decision, kNodesMax> decisions_{};
    std::array<View, kNodesMax> views_{};  // that gave those
    const char* violation_ = nullptr;
};

}  // namespace reconfig::rejoin::explorer
