// K9: a keeper whose votes alone are a majority may boot with an outdated file. It listens first,
// and forms no second cluster beside nodes that it can hear.
//
// Runs with sleepers lose frames only to cuts, so those and the running nodes say who hears whom.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "sim/model/schedule.h"
#include "sim/trace/checker.h"

namespace sim {

class BootingKeepers : public Checker {
  public:
    BootingKeepers(Findings& findings, std::uint32_t nodes)
        : Checker("keepers", findings), nodes_(nodes) {}

    using Checker::on;
    void on(const Failed& event) override;
    void on(const FaultChanged& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const ConfigStep& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;

  private:
    // From a keeper's boot until it has quorum, loads other votes, or stops.
    struct Boot {
        Instant at{};
        std::optional<Instant> heard_at{};      // another node, for the first time
        std::optional<Instant> warned_since{};  // it has heard a later file ever since
        bool missed_edit = false;               // it was off while the others forced a file
        std::map<std::uint32_t, Instant> in_touch_since{};  // with each node that it may join
    };
    struct Node {
        bool runs = false;
        bool quorate = false;
        bool confirmed = false;
        bool knows_edit = false;  // it has run since a file was first forced
        ClusterConfig file;
        std::uint32_t base = 0;  // the last version that it ran without such an edit
        std::optional<Boot> boot;
        std::optional<Instant> last_heard;  // another node, also while this one was off
    };

    [[nodiscard]] bool passes(std::uint32_t from, std::uint32_t to) const;
    [[nodiscard]] bool has_forced_file(std::uint32_t other, std::uint32_t keeper) const;
    [[nodiscard]] bool has_later_file(std::uint32_t other, std::uint32_t keeper) const;
    // Before and after each change.
    void look(Instant now);
    void look_from(Instant now, std::uint32_t index);
    void check_gain(const QuorumView& view, const Boot& boot);
    void check_copy(const ConfigStep& event);

    std::vector<Node> nodes_;
    std::vector<fault::Cut> cuts_;
    bool healed_ = false;
    bool forced_ = false;  // some node has loaded a file whose votes were edited under an override
};

}  // namespace sim
