// Asks the cfsd of this node for its state, and through it those of the other members.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "totemctl/health/load.h"
#include "totemctl/health/sources.h"

namespace totemctl::health {

// `writable`, `reason` (a word) and `reason_text`; see cfs/control/protocol.h for the rest.
using FilesStatus = cfs::control::State;

// Reasons that the tools add to those of cfsd.
inline constexpr std::string_view kCfsdUnused = "unused";  // no cfsd is meant to run on this node
inline constexpr std::string_view kCfsdNotRunning = "not-running";
inline constexpr std::string_view kCfsdNoAnswer = "no-answer";
inline constexpr std::string_view kRingNoAnswer = "ring-no-answer";

inline constexpr std::chrono::seconds kCfsdTimeout{3};

// If the control socket is lost, it reads MOUNT/.status, which has no names and no saved changes.
[[nodiscard]] FilesStatus read_files_status(
    const Sources& sources, std::chrono::seconds timeout = under_load(kCfsdTimeout));
// Asks all of `nodes` at once, with the same default timeout.
[[nodiscard]] std::map<std::uint32_t, FilesStatus> read_files_status(
    const Sources& sources, const cfs::control::Nodes& nodes);

// Whether a cfsd has answered.
[[nodiscard]] inline bool is_answer(const FilesStatus& status) {
    return status.reason != kCfsdUnused && status.reason != kCfsdNotRunning &&
           status.reason != kCfsdNoAnswer;
}

}  // namespace totemctl::health
