#include "cfs/daemon/control/start_check.h"

#include <cerrno>
#include <filesystem>
#include <ostream>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <system_error>
#include <unistd.h>

#include "cfs/daemon/exit_codes.h"
#include "cfs/daemon/pmxcfs/takeover.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

// cfsd creates what is missing, so the nearest path that exists decides.
std::string write_problem(std::filesystem::path path) {
    while (::access(path.c_str(), R_OK | W_OK) != 0) {
        if (const int error = errno; error != ENOENT || !path.has_relative_path()) {
            return path.string() + ": " + std::generic_category().message(error) + '\n';
        }
        path = path.parent_path();
    }
    return {};
}

std::string fuse_problem() {
    constexpr unsigned kMiscMajor = 10;
    constexpr unsigned kFuseMinor = 229;
    struct stat status {};
    const bool usable =
        ::stat("/dev/fuse", &status) == 0 && status.st_rdev == makedev(kMiscMajor, kFuseMinor);
    return usable ? ""
                  : "/dev/fuse is missing or is not the FUSE device, so nothing can be mounted\n";
}

}  // namespace

int run_start_check(const CommandLine& line, std::ostream& out) {
    const std::filesystem::path database = line.database_path();
    std::string problems = write_problem(database.parent_path());
    if (problems.empty()) {
        problems = write_problem(database) + write_problem(database.string() + "-wal");
    }
    if (const std::string refusal = takeover_refusal(line); !refusal.empty()) {
        problems += refusal + '\n';
    }
    problems += fuse_problem();
    out << problems;
    return problems.empty() ? 0 : kExitStart;
}

control::Reply NodeStartCheck::answer(const control::Request& request) {
    if (!probe_ || (request.offset == 0 && probe_->wait({}))) {
        probe_.emplace(std::vector<std::string>{"totemctl", "explain", "--start-check"});
    }
    const auto outcome = probe_->wait({});
    if (!outcome) {
        return {.next = 1};
    }
    constexpr int kWouldNotReturn = 2;
    if (outcome->status != 0 && outcome->status != kWouldNotReturn) {
        return {totem::text("totemctl ends with status {}: {}", outcome->status, outcome->output)};
    }
    return {.data = outcome->status == 0 ? "" : outcome->output};
}

}  // namespace cfs
