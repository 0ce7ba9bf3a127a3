// QuorumCoverage: counts the rows of the coverage that show in what nodes say about quorum. An
// option counts when it decides something, not when it is merely set.
#pragma once

#include <vector>

#include "sim/checkers/configured_votes.h"
#include "sim/trace/checker.h"
#include "sim/trace/recorder.h"

namespace sim {

class QuorumCoverage : public Checker {
  public:
    // `recorder` must outlive it.
    QuorumCoverage(Findings& findings, Recorder& recorder, const Options& options)
        : Checker("quorum-coverage", findings),
          recorder_(&recorder),
          options_(options),
          votes_(options),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const Failed& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;

  private:
    Recorder* recorder_;
    Options options_;
    ConfiguredVotes votes_;
    std::vector<QuorumView> nodes_;  // the last of each
    NodeMask asked_ = 0;             // for an override, in their present ring
    NodeMask overridden_ = 0;        // quorate by one
};

}  // namespace sim
