// ChildProcess: starts, awaits and ends a child. No shell is involved, so arguments stay data.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <sys/types.h>
#include <utility>
#include <vector>

#include "totem/core/result.h"

namespace totem::process {

class ChildProcess {
  public:
    // What the destructor does to a child that still runs. kTerminate allows it 2 s before SIGKILL.
    enum class Cleanup : std::uint8_t { kTerminate, kKill, kNone };

    struct Options {
        // The child's standard streams; -1 keeps ours.
        int in = -1;
        int out = -1;
        int err = -1;
        // In a session of its own, without our terminal and its signals.
        bool new_session = false;
        std::vector<std::string> environment = {};  // NAME=value, before ours
        Cleanup cleanup = Cleanup::kTerminate;
    };

    // words[0] is looked up in PATH unless it has a slash.
    [[nodiscard]] static Result<ChildProcess> start(std::vector<std::string> words,
                                                    const Options& options);
    // As start(), but the error is an errno.
    [[nodiscard]] static Result<ChildProcess, int> spawn(std::vector<std::string> words,
                                                         const Options& options);
    // Runs `work` in a copy of this process, with Cleanup::kKill. `work` returns the exit status.
    [[nodiscard]] static Result<ChildProcess, int> fork(const std::function<int()>& work) noexcept;

    ChildProcess(ChildProcess&& other) noexcept { *this = std::move(other); }
    ChildProcess& operator=(ChildProcess&& other) noexcept;
    ChildProcess(const ChildProcess&) = delete;
    ChildProcess& operator=(const ChildProcess&) = delete;
    ~ChildProcess();

    // The exit status, 128 + N after signal N, or none if it still runs after `timeout`.
    [[nodiscard]] std::optional<int> wait(std::chrono::milliseconds timeout);
    // The signal that ended the child, or 0. Valid once wait() has returned a status.
    [[nodiscard]] int ending_signal() const;
    // Lets it outlive this object and this process.
    void detach() { pid_ = 0; }

  private:
    ChildProcess(pid_t pid, Cleanup cleanup) : pid_(pid), cleanup_(cleanup) {}

    pid_t pid_ = 0;              // 0 once it is reaped or detached
    std::optional<int> status_;  // of waitpid(2)
    Cleanup cleanup_ = Cleanup::kNone;
};

// A list for exec(3). It points into `words`.
[[nodiscard]] std::vector<char*> pointers_to(std::vector<std::string>& words);
// All that a child has written to the file `fd`.
[[nodiscard]] std::string content_of(int fd);

}  // namespace totem::process
