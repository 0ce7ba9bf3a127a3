#include "cfs/daemon/precedence.h"

#include <atomic>
#include <cerrno>
#include <malloc.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <system_error>
#include <unistd.h>

#include "totem/process/process.h"

namespace cfs {

namespace {

std::atomic<bool>& memory_is_locked() {
    static std::atomic<bool> locked = false;
    return locked;
}

// The lowest level of the real-time class. The usual I/O scheduler, mq-deadline, ignores the levels
// within a class.
bool raise_disk_priority() {
    // From ioprio_set(2). Some versions of <linux/ioprio.h> are not valid C++.
    constexpr int kWhoProcess = 1;
    constexpr unsigned kRealTimeClass = 1;
    constexpr unsigned kClassShift = 13;
    constexpr unsigned kLowestLevel = 7;
    constexpr unsigned kPriority = kRealTimeClass << kClassShift | kLowestLevel;
    return ::syscall(SYS_ioprio_set, kWhoProcess, 0, kPriority) == 0;
}

}  // namespace

std::string take_precedence() {
    std::string refused;
    if (!raise_disk_priority()) {
        const int error = errno;
        refused = ". Could not raise the disk priority: " + std::generic_category().message(error);
    }
    const totem::process::LockedMemory memory = totem::process::lock_memory();
    memory_is_locked() = memory.locked;
    if (!memory.locked) {
        refused += ". " + memory.text;
    }
    return refused.empty() ? refused : "an overloaded node may delay writes" + refused;
}

void return_freed_memory() {
    if (memory_is_locked()) {
        ::munlockall();
    }
    ::malloc_trim(0);
    if (memory_is_locked()) {
        static_cast<void>(totem::process::lock_memory());  // it was permitted at the start
    }
}

}  // namespace cfs
