// Q1, Q2, Q5, Q10, Q12, Q14, Q16 and L8: what votequorum says fits the votes of its ring. Quorum is
// gained only after a synchronisation, and lost before the new ring sends. A synchronisation that
// waits says for whom.
//
// With wait_for_all a node waits from its start, and again whenever it has lost quorum. It may gain
// quorum only in a ring with all votes, in one with a quorate member, or after a cancellation.
//
// A view is judged by the votes that its node expects; ExpectedVotes checks that number, and
// TwoSides judges the view without it.
#pragma once

#include <set>
#include <vector>

#include "sim/checkers/configured_votes.h"
#include "sim/trace/checker.h"

namespace sim {

class Quorum : public Checker {
  public:
    Quorum(Findings& findings, const Options& options)
        : Checker("quorum", findings), options_(options), votes_(options), nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override;
    void on(const ConfigLoaded& event) override { votes_.on(event); }
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;
    void on(const SyncWaits& event) override;
    void on(const Settled& event) override;

  private:
    // What the votes of a ring amount to.
    enum class Share : std::uint8_t { kTooFew, kTie, kEnough };

    [[nodiscard]] Share share(std::uint32_t node, std::uint32_t node_votes,
                              std::uint32_t expected) const;
    [[nodiscard]] bool may_gain(const QuorumView& view) const;
    // Only a change of the members can end a quorum.
    [[nodiscard]] bool fixed_votes() const;
    void check_quorate(const QuorumView& event, const QuorumView& before);
    void check_waiting(const QuorumView& event, const QuorumView& before);
    void check_settled(const Settled& event, std::uint32_t node);

    Options options_;
    ConfiguredVotes votes_;
    std::vector<QuorumView> nodes_;  // the last of each; expected 0: none yet
    std::set<RingId> quorate_in_;    // rings that had a quorate member
    std::set<RingId> cancelled_in_;  // rings in which wait_for_all was cancelled
    NodeMask cancelled_ = 0;         // nodes that may have stopped waiting by a cancellation
    NodeMask in_majority_ = 0;  // were quorate, and in no settled ring with too few votes since
    NodeMask device_votes_for_ = 0;
    std::uint32_t tracked_ = 0;  // the highest override, with expected_votes_tracking
};

}  // namespace sim
