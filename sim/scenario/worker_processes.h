// Independent runs in processes of their own, so that one which crashes ends only itself.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "totem/core/result.h"

namespace sim {

// Why a piece of work has no result.
struct Crash {
    std::string kind;  // one word
    std::string text;
};
using WorkResult = totem::Result<std::string, Crash>;

// Calls work(0) to work(count - 1) in up to `jobs` forked processes, and replaces one that dies.
// `take` gets the results in that order, in this process, until it returns false. The caller must
// have no other thread. Returns an error that belongs to no piece of work, if there is one.
[[nodiscard]] totem::Result<void> run_in_processes(
    std::uint64_t count, unsigned jobs, const std::function<std::string(std::uint64_t)>& work,
    const std::function<bool(std::uint64_t, const WorkResult&)>& take,
    const std::function<void(double)>& on_progress = {});

// Within `work`, this has `on_progress` called in the parent process. Elsewhere it does nothing.
void send_progress(double value);

// Within `work`, this ends the process, and makes `crash` its result. Elsewhere it does nothing.
void crash_if_worker(const Crash& crash);

}  // namespace sim
