// D1 to D3: the list of problems is not empty while writes fail, is empty on a healthy cluster,
// and its entries are true.
//
// It gathers the facts as `pvecm explain` does, so it reads the nodes and is no part of checkers/.
// The only records are other nodes' starts and relays. Simulated nodes have no corosync.conf in a
// file or disk that fills slowly.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "health/facts.h"
#include "sim/model/options.h"
#include "sim/node/sim_node.h"
#include "sim/trace/checker.h"

namespace sim {

class HealthCheck : public Checker {
  public:
    // All must outlive it.
    HealthCheck(Findings& findings, const Options& options, const SimNodes& nodes)
        : Checker("health", findings),
          options_(&options),
          nodes_(&nodes),
          writers_(options.nodes) {}

    using Checker::on;
    void on(const Started& event) override;
    void on(const ContactChanged& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const FileAsked& event) override;
    void on(const FileAnswered& event) override;
    void on(const FileRead& event) override;
    void on(const FilesFailed& event) override { writers_[event.where.node] = {}; }
    void on(const FaultChanged& event) override;
    void on(const Settled& event) override;

  private:
    struct Writer {
        health::WriteWatch watch;                        // as in cfsd
        std::map<std::uint64_t, std::uint64_t> waiting;  // the watch's ticket by the caller's
        std::uint64_t submitted = 0;
        std::optional<Instant> failing_since;  // the first write after the last that succeeded
        Instant next_check{};
    };

    // `refused`: the replica has just refused a write as read-only.
    void check_failing(const Where& where, bool refused);
    void check_entries(Instant now, NodeMask nodes);
    // It has quorum with the configured votes, and can write.
    [[nodiscard]] bool works(std::uint32_t node) const;
    [[nodiscard]] health::Facts facts_of(std::uint32_t node, Instant now) const;
    [[nodiscard]] health::ReplicaFacts replica_of(std::uint32_t node, Instant now) const;

    const Options* options_;
    const SimNodes* nodes_;
    std::vector<Writer> writers_;
    std::vector<health::Event> records_;
};

}  // namespace sim
