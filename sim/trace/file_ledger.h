// Ground truth about the replicated filesystem: every state that any replica was ever in, as a tree
// of places; where each replica and each disk is in it; what was asked and acknowledged, and by
// which votes.
//
// No node knows this; only the world does. Checkers ask it. A disk may return with any earlier
// state, so it forgets no place and no wish, and keeps each in little room.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "sim/model/votes.h"
#include "sim/trace/file_quorum.h"
#include "sim/trace/file_record.h"
#include "sim/trace/lost_backlogs.h"

namespace sim {

class FileLedger {
  public:
    // A place in the tree; kRoot is the empty tree. A place has a higher number than its parent.
    enum class Ref : std::uint32_t {};
    static constexpr Ref kRoot{0};

    struct Step {
        FilePlace place;
        Ref parent = kRoot;
        Ref first = kRoot;                   // of its history
        std::uint32_t branch = 0;            // steps without a sibling between them share one
        Ref earlier_turn = kRoot;            // of the same wish
        std::uint64_t version = 0;           // of the tree
        const FileQuorum* quorum = nullptr;  // of the replica that applied it first; never null
        std::uint8_t kind = 0;
        bool write = false;       // a caller's successful operation, and not on a lock
        bool overridden = false;  // first applied under FileQuorum::overrides()
        // The first of a branch that exists only because of an override, which left no step on it:
        // the override was on an empty replica, or see crosses_sides().
        bool founded_by_override = false;
        // Its holder has met the other side of an override, in a group without a majority by
        // `quorum`.
        bool met_other_side = false;
        bool majority = false;  // first applied in a group that was a majority
        bool acknowledged = false;
        // When it was acknowledged without an override; absent: never.
        std::optional<Instant> committed{};
    };
    struct Wish {
        bool asked = false;
        bool described = false;  // FileAsked has said what it is
        bool lock = false;
        std::optional<cfs::Refusal> refusal;  // answered so
        Ref last_turn = kRoot;
    };
    struct Replica {
        bool alive = false;
        Ref applied = kRoot;
        Ref durable = kRoot;        // on its disk
        std::uint64_t promise = 0;  // on its disk
        bool strange = false;       // its disk is that of another cluster
        bool was_strange = false;   // at any time
        bool from_image = false;    // its disk was replaced by a copy, at any time
        FileQuorum quorum;          // now
        FileQuorum promised_by;     // when it began to store its promise
        FileQuorum regular;         // when it was last writable without an override
        std::vector<FileQuorum> earlier_quorums;
        bool writable = false;
        // Commits that it ended while writable, since its disk was new.
        std::uint64_t commits = 0;
        std::vector<Ref> forgotten;  // what its disk held each time that it was lost or replaced
    };

    FileLedger(std::uint32_t nodes, const Votes& votes);

    void on(const FilesStarted& event);
    void on(const FilesFailed& event);
    void on(const FileAsked& event);
    void on(const FileAnswered& event);
    void on(const FileApplied& event);
    void on(const FileAdopted& event);
    void on(const FileStored& event);
    void on(const FileStatus& event);
    void on(const FileVotes& event);
    void on(const FileSideChosen& event);
    void on(const FilesSettled& event);

    // ---- the tree of places --------------------------------------------------------------------
    [[nodiscard]] const Step& step(Ref ref) const { return steps_[static_cast<std::size_t>(ref)]; }
    // Absent: no replica was ever there.
    [[nodiscard]] std::optional<Ref> find(const FilePlace& place) const;
    // Whether `later` is `earlier` or comes after it.
    [[nodiscard]] bool follows(Ref later, Ref earlier) const;
    [[nodiscard]] bool related(Ref a, Ref b) const { return follows(a, b) || follows(b, a); }
    // The last place that both histories have.
    [[nodiscard]] Ref fork(Ref a, Ref b) const;
    // The steps that the history of `own` has and that of `other` lacks, the last one first.
    [[nodiscard]] std::vector<Ref> side(Ref own, Ref other) const;
    // Whether one of those steps passes the test.
    template <typename Test>
    [[nodiscard]] bool side_has(Ref own, Ref other, const Test& test) const {
        return std::ranges::any_of(side(own, other),
                                   [&](Ref ref) { return std::invoke(test, step(ref)); });
    }
    // One of the two histories has a step made under an override that the other lacks.
    [[nodiscard]] bool parted_by_override(Ref a, Ref b) const;
    // Whether the step that was published last was new.
    [[nodiscard]] bool fresh() const noexcept { return fresh_; }
    [[nodiscard]] std::size_t steps() const noexcept { return steps_.size() - 1; }
    // There is a stranger among them, and the rest have no majority to outvote it; ties between the
    // files of two clusters are not broken.
    [[nodiscard]] bool undecided(NodeMask nodes) const;
    // A machine that was a cluster of its own brought it along.
    [[nodiscard]] bool strange(const FilePlace& place) const {
        return std::ranges::find(strange_, place) != strange_.end();
    }

    // ---- replicas, wishes, epochs --------------------------------------------------------------
    [[nodiscard]] const Replica& replica(std::uint32_t node) const { return replicas_.at(node); }
    // Null if nobody has asked for it.
    [[nodiscard]] const Wish* wish(std::uint64_t ticket) const;
    // Where it had its turn, which is once in every branch; the last one first.
    [[nodiscard]] std::vector<Ref> turns(const Wish& wish) const;
    // Where the wish had its turn in the history that the node has; absent: nowhere.
    [[nodiscard]] std::optional<Ref> turn(const Wish& wish, std::uint32_t node) const;
    [[nodiscard]] std::optional<Ref> turn(std::uint64_t ticket, std::uint32_t node) const {
        const Wish* const asked = wish(ticket);
        return asked == nullptr ? std::nullopt : turn(*asked, node);
    }
    // The disks that hold it, and those that did until they were lost or replaced.
    [[nodiscard]] NodeMask holders(Ref ref) const;
    [[nodiscard]] NodeMask former_holders(Ref ref) const;

    // ---- votes ---------------------------------------------------------------------------------
    // The node acts under lowered votes, or as a half with a quorum device or two_node.
    [[nodiscard]] bool overrides(std::uint32_t node) const;
    // Whether `nodes` may be a replica quorum for this node.
    [[nodiscard]] bool may_suffice(std::uint32_t node, NodeMask nodes) const;
    // Whether this node must become writable in a quorate ring of `nodes`. A new or emptied replica
    // need not count, unless all nodes are there.
    [[nodiscard]] bool must_suffice(std::uint32_t node, NodeMask nodes) const;

    // ---- what must stay ------------------------------------------------------------------------
    // The furthest place that was acknowledged without an override, and the epoch of that.
    [[nodiscard]] Ref acknowledged() const noexcept { return acknowledged_; }
    // The furthest one that was acknowledged so in this epoch or in those before it.
    [[nodiscard]] Ref acknowledged_by(std::uint64_t epoch) const;
    // Whether `node`, in `state`, is on a side that is judged only when the sides meet.
    [[nodiscard]] bool may_go_on_without(std::uint32_t node, Ref state, Ref acknowledged) const {
        return overrides(node) || parted_by_override(state, acknowledged) ||
               crosses_sides(node, state);
    }
    [[nodiscard]] std::uint64_t acknowledged_epoch() const noexcept { return acknowledged_epoch_; }
    [[nodiscard]] std::uint64_t acknowledgements() const noexcept { return acknowledgements_; }
    [[nodiscard]] std::uint64_t overridden_writes() const noexcept { return overridden_writes_; }
    [[nodiscard]] std::size_t choices() const noexcept { return choices_; }
    [[nodiscard]] std::uint32_t last_acknowledger() const noexcept { return last_acknowledger_; }
    [[nodiscard]] std::size_t epochs() const noexcept { return epochs_.size(); }
    // Every node lost its power since then.
    [[nodiscard]] bool power_cut_since() const noexcept { return cut_since_ == all_nodes(nodes_); }
    // False once disks have forgotten more than any protocol can make up for (properties.md,
    // "Exceptions"). True again when all nodes have settled on one state without an override: that
    // state counts as acknowledged then.
    [[nodiscard]] bool trusted() const noexcept { return trusted_ && !backlogs_.forgotten(); }
    // The same, but for lost backlogs. They excuse only what concerns the choice of a history.
    [[nodiscard]] bool disks_trusted() const noexcept { return trusted_; }
    [[nodiscard]] bool ever_distrusted() const noexcept { return ever_distrusted_; }

  private:
    static constexpr std::size_t kPage = 64;

    // The group without its members that have other votes configured: those promise nothing.
    [[nodiscard]] NodeMask voters(const FileQuorum& quorum) const;
    [[nodiscard]] const FileQuorum* shared(const FileQuorum& quorum);
    [[nodiscard]] Wish& wish_at(std::uint64_t ticket) {
        return wishes_[ticket / kPage].at(ticket % kPage);
    }
    Ref put(const FilePlace& before, const FilePlace& after);
    Ref known(const FilePlace& place);
    void commit(Ref ref, const FileAnswered& event);
    void weigh_loss(const FileQuorum& quorum, bool emptied);
    // The replica is from an image whose votes make it a majority alone, and a node outside its
    // group has promised a later epoch.
    [[nodiscard]] bool decides_by_old_image(std::uint32_t node) const {
        const Replica& own = replicas_.at(node);
        bool later = false;
        for (std::uint32_t other = 0; other < nodes_; ++other) {
            later = later || ((own.quorum.group & mask_of(other)) == 0 &&
                              replicas_[other].promise > own.promise);
        }
        return later && own.from_image && own.quorum.majority(mask_of(node));
    }
    void note_meeting(NodeMask group);
    // The node continues one side's state by the other side's votes. Its quorum need not include
    // any node that has the first side's later writes.
    [[nodiscard]] bool crosses_sides(std::uint32_t node, Ref state) const {
        return step(state).met_other_side &&
               !step(state).quorum->same_votes(replica(node).promised_by);
    }
    void trust_again(Ref settled);

    std::uint32_t nodes_;
    Votes votes_;
    std::deque<FileQuorum> quorums_;  // all different ones of steps; the first stands for none
    std::deque<Step> steps_;
    struct Branch {
        Ref from = kRoot;  // the last step of another branch before it
        Ref tip = kRoot;
    };
    std::vector<Branch> branches_;
    std::unordered_multimap<std::uint64_t, Ref> found_;  // by key_of() their places
    std::vector<FilePlace> strange_;
    std::vector<Replica> replicas_;
    std::map<std::uint64_t, std::array<Wish, kPage>> wishes_;  // callers count their tickets up
    std::map<std::uint64_t, NodeMask> epochs_;  // the disks that ever held each promise
    std::size_t choices_ = 0;
    bool empty_override_ = false;  // an empty replica has promised under an override
    Ref acknowledged_ = kRoot;
    std::map<std::uint64_t, Ref> acknowledged_in_;  // the furthest of each epoch
    std::uint64_t acknowledged_epoch_ = 0;
    std::uint64_t acknowledgements_ = 0;
    std::uint64_t overridden_writes_ = 0;  // acknowledged ones
    std::uint32_t last_acknowledger_ = 0;
    NodeMask cut_since_ = 0;  // the power of these
    LostBacklogs backlogs_;
    bool trusted_ = true;
    bool ever_distrusted_ = false;
    Instant settled_at_;
    NodeMask settled_ = 0;           // nodes that have said at that instant where they are
    std::optional<Ref> settled_on_;  // what all of them have; absent: they are in several histories
    bool fresh_ = false;
};

}  // namespace sim
