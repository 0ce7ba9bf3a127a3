// Reads a [[fault]] of a seed file, in the form that describe() writes or in the older one.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/model/schedule.h"
#include "sim/scenario/toml_table.h"

namespace sim {

// A list of ids from 1 to `nodes`; none if the key is absent.
[[nodiscard]] NodeMask read_nodes(const TomlTable& table, std::string_view key,
                                  std::uint32_t nodes);
[[nodiscard]] Fault read_fault(const TomlTable& table, std::uint32_t nodes, const Options& options);

}  // namespace sim
