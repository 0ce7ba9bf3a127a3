// Progress: counts the steps of a long job on one line of the terminal, which it clears at the end.
// It prints nothing for a short job, or if stderr is no terminal.
#pragma once

#include <chrono>
#include <cstddef>
#include <ostream>
#include <string>
#include <utility>

#include "pvecm/command.h"
#include "totem/core/text.h"

namespace pvecm::dialog {

class Progress {
  public:
    Progress(const Context& context, std::string job, std::size_t steps)
        : terminal_(context.caller.err_is_terminal ? &context.err : nullptr),
          job_(std::move(job)),
          steps_(steps) {}
    ~Progress() {
        if (width_ != 0) {
            *terminal_ << std::string(width_, ' ') << '\r' << std::flush;
        }
    }
    Progress(const Progress&) = delete;
    Progress& operator=(const Progress&) = delete;
    Progress(Progress&&) = delete;
    Progress& operator=(Progress&&) = delete;

    void count_step() {
        ++done_;
        if (terminal_ != nullptr && Clock::now() >= next_) {
            next_ = Clock::now() + kInterval;
            const std::string line = totem::text("{}: {} of {}", job_, done_, steps_);
            width_ = line.size();
            *terminal_ << line << '\r' << std::flush;  // so that a message overwrites it
        }
    }

  private:
    using Clock = std::chrono::steady_clock;
    static constexpr std::chrono::seconds kInterval{1};

    std::ostream* terminal_;
    std::string job_;
    std::size_t steps_;
    std::size_t done_ = 0;
    std::size_t width_ = 0;  // of the line that is shown
    Clock::time_point next_ = Clock::now() + kInterval;
};

}  // namespace pvecm::dialog
