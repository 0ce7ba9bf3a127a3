// What worlds with files draw besides: their load, and the faults of cfsd and its disk.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// How long nodes that have formed a ring may need to be writable with one state: saying who has
// what, a proposal of the last one that could make it, catching up.
[[nodiscard]] Duration file_settling(std::uint32_t nodes);
void draw_files(Options& options);
void draw_file_faults(const Options& options, Schedule& schedule);
// A run in which a stall can outlast every time limit. Its programs also save files in place.
[[nodiscard]] bool is_long_stall_run(const Options& options);
// For half of those runs, such a stall as the only fault, so that the ring stays whole. Else empty.
[[nodiscard]] Schedule draw_lone_stall(const Options& options);

}  // namespace sim
