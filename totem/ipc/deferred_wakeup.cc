#include "totem/ipc/deferred_wakeup.h"

#include <cerrno>
#include <cstddef>
#include <sys/socket.h>

namespace {

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): of its thread
thread_local bool wakeups_deferred = false;

}  // namespace

void totem::ipc::defer_wakeups(bool defer) noexcept { wakeups_deferred = defer; }

extern "C" ssize_t send(int fd, const void* buf, std::size_t n, int flags) {
    if (wakeups_deferred) {
        errno = EAGAIN;
        return -1;
    }
    return ::sendto(fd, buf, n, flags, nullptr, 0);
}
