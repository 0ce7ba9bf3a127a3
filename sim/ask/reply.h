// The parts that several replies share, in words and as JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "sim/ask/commands.h"
#include "sim/ask/measure.h"

namespace sim::ask {

using Json = nlohmann::ordered_json;

// Numbers with a precision of a microsecond, or null.
[[nodiscard]] Json seconds_json(const std::optional<Duration>& time);
[[nodiscard]] Json milliseconds_json(const std::optional<Duration>& time);
[[nodiscard]] Json ids_json(const Cluster& cluster, const NodeList& nodes);
[[nodiscard]] Json service_json(const Service& service);
// The fields with which each reply begins: command, seed, nodes, timeouts and notes.
[[nodiscard]] Json opening_json(const std::string& command, const Experiment& experiment);

// "A message reaches all nodes in 12 ms (p99 31 ms) and ...", or nothing if there was no load.
[[nodiscard]] std::string service_sentence(const Service& service);

// A run that was in trouble (trouble_with) replaces whatever verdict the answer had.
void overrule(report::Answer& answer, const std::optional<std::string>& trouble);
// For an answer about who has quorum after a split.
void judge_provider(const Cluster& cluster, report::Answer& answer);
// Adds the answer's verdict to the JSON.
[[nodiscard]] Reply make_reply(report::Answer answer, Json json);

}  // namespace sim::ask
