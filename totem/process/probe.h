// Probe: runs something that may hang for ever in a child process, and collects its output.
//
// A thread would not do. One that waits for a hung mount cannot be killed, and keeps its process
// and that one's pipes from ending.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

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
    // Kills a child that still runs.
    ~Probe();
    Probe(const Probe&) = delete;
    Probe& operator=(const Probe&) = delete;
    Probe(Probe&&) = delete;
    Probe& operator=(Probe&&) = delete;

    // Waits until `timeout` after the start. Empty if the child still runs then.
    [[nodiscard]] std::optional<Outcome> wait(std::chrono::milliseconds timeout);

  private:
    std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
    int output_;
    pid_t child_;  // valid until there is an outcome
    std::optional<Outcome> outcome_;
};

}  // namespace totem::process
