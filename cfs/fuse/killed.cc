#include "cfs/fuse/killed.h"

#include <csignal>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include "totem/core/text.h"

namespace cfs {

namespace {

// Places in /proc/PID/stat counted from the state, which is behind the name (proc_pid_stat(5)).
constexpr std::size_t kFlags = 6;
constexpr std::size_t kPendingSignals = 28;
constexpr std::size_t kExitCode = 49;

constexpr std::uint64_t kExiting = 4;  // PF_EXITING, which has been so since Linux 2.6
// For every signal that ends a process without a core the kernel gives this one to all its threads.
constexpr std::uint64_t kKill = std::uint64_t{1} << (SIGKILL - 1U);
constexpr std::uint64_t kEndedBySignal = 0x7F;  // as wait(2) has it

}  // namespace

bool is_killed(pid_t thread) {
    std::ifstream in(totem::text("/proc/{}/stat", thread));
    std::string text;
    std::getline(in, text, '\0');  // all of it; an iterator would throw when the thread is gone
    // The name may have blanks and brackets itself.
    std::istringstream words(text.substr(text.rfind(')') + 1));
    const std::vector<std::string> fields{std::istream_iterator<std::string>(words), {}};
    if (fields.size() <= kExitCode) {
        return false;
    }
    const auto number = [&fields](std::size_t place) { return std::stoull(fields[place]); };
    const bool ends = (number(kFlags) & kExiting) != 0;
    return (number(kPendingSignals) & kKill) != 0 ||
           (ends && (number(kExitCode) & kEndedBySignal) != 0);
}

}  // namespace cfs
