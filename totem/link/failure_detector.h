// FailureDetector: decides from the contact table when this node gives up quorum, and whom the ring
// excludes without waiting for Totem's own timers.
//
// Contact is measured in both directions, so both sides of a cut see it end at the same time, give
// or take two heartbeat intervals. Quorum is given up after the contact timeout, and nodes are
// excluded two intervals later. The side that loses quorum therefore knows first.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/contact_table.h"
#include "totem/link/probation.h"

namespace totem::link {

class QuorumTest {
  public:
    QuorumTest() = default;
    QuorumTest(const QuorumTest&) = delete;
    QuorumTest& operator=(const QuorumTest&) = delete;
    QuorumTest(QuorumTest&&) = delete;
    QuorumTest& operator=(QuorumTest&&) = delete;
    virtual ~QuorumTest() = default;

    // Whether this node would be quorate with only these members (ascending) left.
    [[nodiscard]] virtual bool keeps_quorum(std::span<const NodeId> members) const = 0;
};

struct Decisions {
    bool gives_up_quorum = false;  // until the next configuration
    std::vector<Input> for_ring;
    std::vector<Trace> traces;
};

class FailureDetector {
  public:
    // All must outlive the detector.
    FailureDetector(const Settings& settings, ContactTable& table, const QuorumTest& votes);

    // The nodes (ascending) with which this one forms a ring, or has formed one.
    void set_candidates(Instant now, std::span<const NodeId> nodes);
    // This node has sent a join, so a new configuration will follow.
    void on_gathering() noexcept { owes_gather_ = false; }
    // With new timers, old contact proves nothing.
    void on_new_settings(Instant now);
    void on_own_pause(Instant now, Duration length);

    // In each round, and at deadline(). `members` are those of the ring.
    void review(Instant now, std::span<const NodeId> members, Decisions& out);
    [[nodiscard]] std::optional<Instant> deadline() const noexcept { return review_at_; }

    // Fast exclusion is on at all of `members`, with the same node list and timers.
    [[nodiscard]] bool in_force(std::span<const NodeId> members) const;
    [[nodiscard]] Withdrawal withdrawal() const noexcept { return probation_.withdrawal(); }

  private:
    struct Candidate {
        NodeId node = kNoNode;
        Instant since{};
    };
    // What one review finds; all lists ascend.
    struct Findings {
        std::vector<NodeId> in_contact;  // with this node
        std::vector<NodeId> silent;      // candidates
        std::vector<NodeId> withdrawn;   // candidates
        bool overdue = false;            // one of `silent` is to be excluded now
    };

    void judge(Instant now, const Contact& contact, Findings& findings);
    void decide(Instant now, Findings findings, Decisions& out);
    [[nodiscard]] bool steady() const;
    // True if `when` has come; otherwise there will be a review then.
    bool reached(Instant now, Instant when);

    const Settings* settings_;
    ContactTable* table_;
    const QuorumTest* votes_;
    Probation probation_;
    std::vector<Candidate> candidates_;
    Instant excused_until_{};   // this node was paused, and excludes nobody before then
    bool owes_gather_ = false;  // quorum was given up, and only a new ring brings it back
    std::optional<Instant> review_at_;
};

}  // namespace totem::link
