// Why HA would reset a node, in words and as JSON.
#pragma once

#include <string>
#include <vector>

#include "sim/ask/reply.h"
#include "sim/experiment/gaps.h"

namespace sim::ask {

// Nodes whose gaps have the same main cause are explained together, by the first of them.
class ResetReasons {
  public:
    // Both must outlive it.
    ResetReasons(const Cluster& cluster, const std::vector<Gap>& gaps);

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
    std::vector<Group> groups_;
};

[[nodiscard]] Json reason_json(const Cluster& cluster, const Reason& reason);

}  // namespace sim::ask
