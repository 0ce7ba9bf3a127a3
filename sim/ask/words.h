// Phrases that the answers share: lists, nodes, times, and what was simulated.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/experiment/experiment.h"

namespace sim::ask {

// "a", "a and b", "a, b and c".
[[nodiscard]] std::string listed(const std::vector<std::string>& items);
// "1 node", "3 nodes".
[[nodiscard]] std::string counted(std::uint64_t count, const std::string& noun);
// Node ids as --split takes them: "1,2,5-9".
[[nodiscard]] std::string ids_of(const Cluster& cluster, const NodeList& nodes);
// "pve1, pve2", or "nodes 1-9" if there are many.
[[nodiscard]] std::string names_of(const Cluster& cluster, const NodeList& nodes);
// "site A", "node pve1" or "side 1,2,3": always singular, so that one verb fits all.
[[nodiscard]] std::string side_name(const Cluster& cluster, const NodeList& nodes);
[[nodiscard]] std::string capitalised(std::string text);
// "3.65 s", or `otherwise`.
[[nodiscard]] std::string time_or(const std::optional<Duration>& time,
                                  const std::string& otherwise = "-");

// Each is one sentence.
[[nodiscard]] std::string cluster_sentence(const Cluster& cluster);
[[nodiscard]] std::string transport_sentence(const Cluster& cluster);
[[nodiscard]] std::string load_sentence(const Experiment& experiment);
// Whether fast exclusion was assumed, and how to ask for the other timers.
[[nodiscard]] std::string timers_sentence(const Cluster& cluster, bool in_scenario = false);
// The cluster, its transport, links and timeouts, and where the simulation differs from the files.
[[nodiscard]] std::vector<std::string> setup_sentences(const Experiment& experiment,
                                                       bool in_scenario = false);

}  // namespace sim::ask
