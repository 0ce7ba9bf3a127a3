// InterruptCleanup: releases a cluster lock when Ctrl-C, a hangup or SIGTERM ends the program.
#pragma once

#include <string>
#include <sys/types.h>

namespace pvecm {

// While it exists, such a signal removes `directory` and then both markers, if `marker` exists.
// The program then ends by the signal. A signal that the program ignores stays ignored.
class InterruptCleanup {
  public:
    InterruptCleanup(std::string directory, std::string marker, std::string marker_on_disk);
    ~InterruptCleanup();
    InterruptCleanup(const InterruptCleanup&) = delete;
    InterruptCleanup& operator=(const InterruptCleanup&) = delete;
    InterruptCleanup(InterruptCleanup&&) = delete;
    InterruptCleanup& operator=(InterruptCleanup&&) = delete;

  private:
    static void on_signal(int number);

    std::string directory_;
    std::string marker_;
    std::string marker_on_disk_;
    pid_t owner_;  // a forked child inherits the handler, but not the lock
};

}  // namespace pvecm
