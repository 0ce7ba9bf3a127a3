// Runs a program to its end, and collects its output.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "totem/core/result.h"

namespace pvecm {

struct ChildOutput {
    std::optional<int> status;  // none if it was ended after the timeout
    std::string output;         // stdout and stderr
};
// Runs a program without input. The error says why it could not be started.
[[nodiscard]] totem::Result<ChildOutput> run_for_output(const std::vector<std::string>& words,
                                                        std::chrono::seconds timeout);

// Runs a program without input. Returns what it wrote to stdout and stderr; the error includes
// that.
[[nodiscard]] totem::Result<std::string> run_to_end(const std::vector<std::string>& words,
                                                    std::chrono::seconds timeout);

}  // namespace pvecm
