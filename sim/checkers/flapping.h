// L17: a node that is cut off from all others three times, each within ten detection times of the
// last, withdraws. For runs with fast exclusion in which one fault follows the other.
#pragma once

#include <utility>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/promise_record.h"

namespace sim {

class Flapping : public Checker {
  public:
    Flapping(Findings& findings, const Options& options)
        : Checker("flapping", findings),
          detection_(options.networks.detection),
          nodes_(options.nodes) {}

    using Checker::on;
    void on(const FaultChanged& event) override {
        const auto* const cut = event.fault->as<fault::Cut>();
        const bool of_one = cut != nullptr && cut->both_ways && count_of(cut->paths.from) == 1;
        cut_off_ = event.begins && of_one ? cut->paths.from : 0;
        for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
            if (nodes_[index].isolations >= 3) {
                violate(Where{event.where.at, index, 0}, "L17",
                        "has not withdrawn after its third isolation");
            }
            nodes_[index].isolations = of_one ? nodes_[index].isolations : 0;
        }
    }
    void on(const Configured& event) override {
        Node& node = nodes_[event.where.node];
        if (!event.regular) {
            return;
        }
        const std::uint32_t before = count_of(std::exchange(node.members, event.members));
        if (event.members == cut_off_ && before > 1 && !node.withdrawn) {
            // Neither of two nodes can tell which of them is cut off.
            if (!applies("L17", before == 2 ? "a ring of two" : nullptr)) {
                return;
            }
            // Clocks may be a tenth fast.
            const bool again = event.where.at - node.isolated_at < 9 * detection_;
            node.isolations = again ? node.isolations + 1 : 1;
            node.isolated_at = event.where.at;
        }
    }
    void on(const ContactChanged& event) override {
        if (const auto withdraws = event.withdraws()) {
            nodes_[event.where.node].withdrawn = *withdraws;
            nodes_[event.where.node].isolations = 0;
        }
    }

  private:
    struct Node {
        NodeMask members = 0;
        bool withdrawn = false;
        std::uint32_t isolations = 0;
        Instant isolated_at{};
    };
    Duration detection_;
    std::vector<Node> nodes_;
    NodeMask cut_off_ = 0;
};

}  // namespace sim
