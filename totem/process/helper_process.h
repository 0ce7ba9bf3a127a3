// Runs work that may wait for a disk in a short-lived child process.
//
// Even SIGKILL does not end a thread that waits for a stalled disk or a frozen filesystem, and a
// process cannot exit before all its threads. A child that waits holds up nothing.
#pragma once

#include <functional>

namespace totem::process {

// Returns when `work` has. It shares the caller's memory, but none of its file descriptors, and
// must start no thread. If this process exits first, `work` ends with its current system call.
// Where no process can be made, the calling thread does the work.
void run_in_helper_process(const std::function<void()>& work);

}  // namespace totem::process
