// Q2: where a file or a command has set other votes than the listed ones, a quorate ring has a
// majority of all that its nodes know of, whatever they expect.
//
// Q15: two rings are never quorate at once, unless docs/admin/quorum.md says that the
// options need fencing.
//
// A ring counts while all its members are still in it; StaleQuorum judges one that some have left.
// Exempt are nodes whose votes are lowered by such an option or by an administrator's
// command, a ring whose file differs by an edit under an override, and a node that was
// paused for so long that the arbiter gave its vote away. So is a node that does not know of all
// votes, and a half that has missed both the removal of the device and an edit of votes. Only the
// options exempt ReturnedNodes.
#pragma once

#include <vector>

#include "sim/checkers/configured_votes.h"
#include "sim/checkers/known_votes.h"
#include "sim/checkers/overridden.h"
#include "sim/checkers/returned_nodes.h"
#include "sim/trace/checker.h"

namespace sim {

class TwoSides : public Checker {
  public:
    TwoSides(Findings& findings, const Options& options)
        : Checker("two-sides", findings),
          options_(options),
          votes_(options),
          known_(options),
          overridden_(options.nodes),
          returned_(options.nodes),
          needs_fencing_(needs_fencing(options, first_config(options))),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override;
    void on(const Failed& event) override {
        nodes_[event.where.node] = {};
        returned_.on(event);
    }
    void on(const FaultChanged& event) override {
        known_.on(event);
        returned_.on(event);
    }
    void on(const ConfigLoaded& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;

  private:
    void check_known_votes(const QuorumView& view);
    // It is in a synchronised ring that no member has left.
    [[nodiscard]] bool counts(std::uint32_t node) const;
    // Its ring is a half with the device. The later file of `other` has none, and gives it less.
    [[nodiscard]] bool has_missed_device_removal(std::uint32_t node, std::uint32_t other) const;
    // Why both may be quorate in different rings, or null.
    [[nodiscard]] const char* excuse(std::uint32_t node, std::uint32_t other) const;

    Options options_;
    ConfiguredVotes votes_;
    KnownVotes known_;
    Overridden overridden_;
    ReturnedNodes returned_;
    bool needs_fencing_;             // under some version of the file
    std::vector<QuorumView> nodes_;  // the last of each
    NodeMask vote_expired_ = 0;
};

}  // namespace sim
