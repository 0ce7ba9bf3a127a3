// Why HA would reset a node, in words and as JSON.
#pragma once

#include <string>
#include <vector>

#include "sim/ask/reply.h"
#include "sim/experiment/gaps.h"
#include "sim/scenario/units.h"

namespace sim::ask {

// The event from which an answer counts its times. Without a name, it is the start of the run.
struct TimeZero {
    Duration at{};
    std::string name{};  // as in "the cut"

    // As in "3 s before the cut", or without a name "7 s". `length` writes the number and its unit.
    [[nodiscard]] std::string text(Duration moment,
                                   std::string (*length)(Duration) = duration_text) const;
};

// Nodes whose gaps have the same main cause are explained together, by the first of them.
class ResetReasons {
  public:
    // All must outlive it.
    ResetReasons(const Cluster& cluster, const std::vector<Gap>& gaps, const TimeZero& zero);

    // For the verdict: the main cause of each group, and the faults that were active.
    [[nodiscard]] std::vector<std::string> sentences() const;
    // For each group that is reset within the run: all that filled the gap.
    [[nodiscard]] std::vector<report::Section> sections() const;

  private:
    struct Group {
        NodeList nodes{};
        const Reason* reason = nullptr;
        bool reset = false;  // within the run
    };

    const Cluster* cluster_;
    const TimeZero* zero_;
    std::vector<Group> groups_;
};

[[nodiscard]] Json reason_json(const Cluster& cluster, const Reason& reason);

}  // namespace sim::ask
