// LinkMoves: what `pvecm link move` does to the networks. pvecm's own planner decides each step,
// by the ring of one node and the true state of its paths.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "reconfig/change/change.h"
#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"

namespace sim {

class LinkMoves {
  public:
    // `nodes` must outlive it.
    LinkMoves(const Surroundings& world, const SimNodes& nodes) : world_(world), nodes_(&nodes) {}

    // Faults of other kinds are ignored.
    void begin(Instant now, const Fault& fault);
    void heal(Instant now);
    // Appends the removals and cuts of each period that is about to begin.
    void add_due_steps(Instant now, Schedule& steps);

  private:
    struct Move {
        Fault fault;
        std::uint32_t on = 0;
        reconfig::change::Change change;
        reconfig::change::Layout of_early;  // the files that the nodes run in this period
        reconfig::change::Layout of_late;
        Instant next_period{};
        Instant ends{};
        std::uint64_t version = 1;
        std::uint32_t periods = 0;  // that have begun
    };

    [[nodiscard]] std::optional<reconfig::change::Action> ask_planner(Move& move) const;
    // False if the command is over.
    [[nodiscard]] bool add_period(Instant now, Move& move, Schedule& steps) const;
    void finish(Instant now, const Move& move) const;

    Surroundings world_;
    const SimNodes* nodes_;
    std::vector<Move> moves_;
};

}  // namespace sim
