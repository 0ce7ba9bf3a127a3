// The tables [[link]], [[fault]] and [[expect]] of a scenario file.
#pragma once

#include "sim/experiment/experiment.h"
#include "sim/scenario/toml_table.h"

namespace sim {

[[nodiscard]] LinkRule read_link(const TomlTable& table, const Cluster& cluster);
// `experiment` has its cluster, length and workload, and the incidents before this one.
[[nodiscard]] Incident read_incident(const TomlTable& table, const Experiment& experiment);
// `experiment` has its whole timeline too.
[[nodiscard]] Expectation read_expectation(const TomlTable& table, const Experiment& experiment);
// Its `kind` in a file.
[[nodiscard]] std::string_view incident_name(Incident::Kind kind);

}  // namespace sim
