// The links of an experiment, from what `pvecm preflight --json` measured.
#pragma once

#include <string>

#include "sim/experiment/experiment.h"
#include "totem/core/result.h"

namespace sim::ask {

// Adds a rule for each measured direction, and a note wherever the measurement does not cover the
// cluster. With `make_cluster`, the machines and networks of the file become the cluster first.
// `path` may be "-" for standard input. The error names the file and the field.
[[nodiscard]] totem::Result<void> use_preflight(const std::string& path, bool make_cluster,
                                                Experiment& experiment);

}  // namespace sim::ask
