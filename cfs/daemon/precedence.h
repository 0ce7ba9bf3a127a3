// Keeps guests that exhaust a node's memory or disk from stalling cfsd, for which the writes of all
// nodes may wait. Precedence for the processor comes from the unit file, since guests run in other
// control groups, between which a nice value counts for nothing.
#pragma once

#include <string>

namespace cfs {

// Locks the memory of the process, and raises the disk priority of the calling thread and of those
// that it starts later. Call it after the last fork. Returns a log line about what was not
// permitted, or nothing.
[[nodiscard]] std::string take_precedence();

// Returns freed memory to the kernel, which malloc_trim(3) alone cannot do while it is locked.
void return_freed_memory();

}  // namespace cfs
