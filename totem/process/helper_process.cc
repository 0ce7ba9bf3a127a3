#include "totem/process/helper_process.h"

#include <csignal>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace totem::process {

// Linux suspends only the calling thread during vfork(). The child takes that thread's place, with
// its stack and thread-local storage, so it may call what the thread could.
void run_in_helper_process(const std::function<void()>& work) {
#ifndef __SANITIZE_THREAD__  // which turns vfork() into fork()
    const pid_t parent = ::getpid();
    // NOLINTBEGIN(clang-analyzer-security.insecureAPI.vfork,clang-analyzer-unix.Vfork): see above
    // NOLINTNEXTLINE(bugprone-unsafe-functions,cert-msc24-c,cert-msc33-c)
    const pid_t child = ::vfork();
    if (child == 0) {
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        ::closefrom(0);
        if (::getppid() == parent) {
            work();
        }
        ::_exit(0);
    }
    // NOLINTEND(clang-analyzer-security.insecureAPI.vfork,clang-analyzer-unix.Vfork)
    if (child > 0) {
        ::waitpid(child, nullptr, 0);
        return;
    }
#endif
    work();
}

}  // namespace totem::process
