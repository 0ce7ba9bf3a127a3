// Whether a start would succeed: that of cfsd (--start-check), and that of the whole node.
#pragma once

#include <iosfwd>
#include <optional>

#include "cfs/control/protocol.h"
#include "cfs/daemon/options.h"
#include "totem/process/probe.h"

namespace cfs {

// Prints what a start would fail with, and returns the exit status. It changes nothing, and may run
// beside the daemon.
[[nodiscard]] int run_start_check(const CommandLine& line, std::ostream& out);

// Answers control::kStartCheck with the output of totemctl, and never waits for that.
class NodeStartCheck {
  public:
    [[nodiscard]] control::Reply answer(const control::Request& request);

  private:
    std::optional<totem::process::Probe> probe_;
};

}  // namespace cfs
