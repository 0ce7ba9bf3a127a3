// Probe: runs something that may hang for ever in a child process, and collects its output.
//
// A thread would not do. One that waits for a hung mount cannot be killed, and keeps its process
// and that one's pipes from ending.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "totem/net/file_descriptor.h"
#include "totem/process/child_process.h"

namespace totem::process {

class Probe {
  public:
    struct Outcome {
        int status = 0;      // as a shell shows it; 127 if nothing could be started
        std::string output;  // stdout and stderr
    };

    // The result of `work` is the output. It must not use the parent's descriptors or locks.
    explicit Probe(const std::function<std::string()>& work);
    // A program and its arguments. One that was installed with this program wins over PATH.
    explicit Probe(const std::vector<std::string>& words);

    // Waits until `timeout` after the start. Empty if the child still runs then.
    [[nodiscard]] std::optional<Outcome> wait(std::chrono::milliseconds timeout);

  private:
    std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
    net::FileDescriptor output_;
    Result<ChildProcess, int> child_;  // killed with the probe; the error is an errno
};

}  // namespace totem::process
