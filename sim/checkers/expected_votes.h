// Q9, Q11 and Q13: a node expects fewer votes than its file has only for a reason that arose in its
// ring, or that a quorate member brought into it.
//
// The reasons are an administrator's override, the end of last_man_standing's window, a leave with
// allow_downscale, and a member whose file has fewer votes. No node expects fewer than are present.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "sim/checkers/configured_votes.h"
#include "sim/trace/checker.h"

namespace sim {

class ExpectedVotes : public Checker {
  public:
    ExpectedVotes(Findings& findings, const Options& options)
        : Checker("expected-votes", findings),
          options_(options),
          votes_(options),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;

  private:
    struct Ring {
        std::uint32_t least = std::numeric_limits<std::uint32_t>::max();  // justified so far
        NodeMask members = 0;
        NodeMask leavers = 0;
        std::optional<Instant> window_may_end;
    };

    // The fewest votes that `node` may expect in the ring at this time.
    [[nodiscard]] std::uint32_t least(const Ring& ring, const Where& where) const;
    // What a node expects when it starts with that file, or less.
    [[nodiscard]] std::uint32_t by_file(const ClusterConfig& file) const;
    Ring& enter(const QuorumView& event);

    Options options_;
    ConfiguredVotes votes_;
    std::vector<RingId> nodes_;  // the ring of each
    std::map<RingId, Ring> rings_;
    NodeMask leaving_ = 0;
};

}  // namespace sim
