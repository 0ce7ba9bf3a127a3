// libqb's buffers in /dev/shm stay there for good if both ends of a connection are killed.
#pragma once

#include <string>

namespace totem::ipc {

// Removes those of the service whose server no longer runs.
void remove_stale_buffers(const std::string& service);

}  // namespace totem::ipc
