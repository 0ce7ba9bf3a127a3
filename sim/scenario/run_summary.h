// RunSummary: what the seeds of `totem-sim run` were, in words for a user: the cluster, the faults
// that were played, and the promises that were checked or left out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "sim/model/schedule.h"
#include "sim/scenario/command_counts.h"
#include "sim/trace/checker.h"
#include "sim/trace/promise_record.h"
#include "sim/world/world.h"

namespace sim {

// What one seed has played. Its schedule lacks the faults of traps, and may have some that are
// late.
struct Played {
    struct Kind {
        std::uint64_t count = 0;
        std::string example{};
        std::uint64_t refused = 0;  // commands; they are not in `count`
    };
    Options options{};
    Duration length{};
    std::map<std::string_view, Kind> faults{};  // by the name of their kind
    CommandCounts commands{};
};

// Counts the faults of a world as they begin.
class FaultCounter : public Checker {
  public:
    // `played` must outlive it.
    FaultCounter(Findings& findings, Played& played)
        : Checker("faults", findings), played_(&played) {}

    using Checker::on;
    void on(const FaultChanged& event) override;
    void on(const CommandRefused& event) override;

  private:
    Played* played_;
};

class RunSummary {
  public:
    void add(const Played& played, const Outcome& outcome);
    // No line of it begins like one that scripts read, such as "seed" or a property's id.
    [[nodiscard]] std::string text() const;

  private:
    [[nodiscard]] std::string cluster_text() const;
    [[nodiscard]] std::string faults_text() const;
    [[nodiscard]] std::string promises_text() const;

    Played all_;  // the options are those of the first seed
    std::uint64_t seeds_ = 0;
    std::set<std::string> transports_;
    std::set<std::string> timers_;
    std::uint64_t with_corosync_ = 0;  // seeds
    std::uint64_t ring_changes_ = 0;
    std::uint64_t deliveries_ = 0;
    FilesDone files_;
    std::set<std::size_t> checked_;  // places in plain_promises()
    bool violated_ = false;
};

}  // namespace sim
