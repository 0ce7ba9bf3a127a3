// Quantities with units, as scenario files and the command line give them.
//
// An error completes the sentence "FIELD = VALUE: ", for example "needs a unit, as in "8ms"".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "totem/core/result.h"
#include "totem/core/types.h"

namespace sim {

// "250us", "8ms", "1.5s", "2min", "1h"; "0" needs no unit. At most 1000 hours.
[[nodiscard]] totem::Result<totem::Duration> parse_duration(std::string_view text);
// "0.5%" as parts per million.
[[nodiscard]] totem::Result<std::uint32_t> parse_percent(std::string_view text);
// "64kbit", "100Mbit", "1Gbit/s", "10Gbps" as bit/s.
[[nodiscard]] totem::Result<std::uint64_t> parse_bandwidth(std::string_view text);
// "200B", "4KiB", "1MiB", "4kB" as bytes.
[[nodiscard]] totem::Result<std::uint64_t> parse_size(std::string_view text);
// "10/s", "30/min" per second.
[[nodiscard]] totem::Result<double> parse_rate(std::string_view text);

// With three digits: "250 us", "8 ms", "3.65 s".
[[nodiscard]] std::string duration_text(totem::Duration duration);
[[nodiscard]] std::string percent_text(std::uint32_t ppm);           // "0.5 %"
[[nodiscard]] std::string bandwidth_text(std::uint64_t per_second);  // "100 Mbit/s"

}  // namespace sim
