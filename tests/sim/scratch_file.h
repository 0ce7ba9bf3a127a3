// Where the tests of the simulator write their scenario files.
#pragma once

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>
#include <unistd.h>

#include <gtest/gtest.h>

namespace sim {

// A directory of this process alone, removed when the process ends.
class ScratchDirectory {
  public:
    ScratchDirectory() {
        if (::mkdtemp(path_.data()) == nullptr) {
            throw std::system_error(errno, std::generic_category(), path_);
        }
    }
    ScratchDirectory(const ScratchDirectory&) = delete;
    ScratchDirectory& operator=(const ScratchDirectory&) = delete;
    ScratchDirectory(ScratchDirectory&&) = delete;
    ScratchDirectory& operator=(ScratchDirectory&&) = delete;
    ~ScratchDirectory() {
        if (::getpid() == owner_) {  // a campaign forks its workers
            std::error_code ignored;
            std::filesystem::remove_all(path_, ignored);
        }
    }
    [[nodiscard]] const std::string& path() const { return path_; }

  private:
    std::string path_ = ::testing::TempDir() + "sim-XXXXXX";
    pid_t owner_ = ::getpid();
};

// The path for a file that no other run of the tests writes.
inline std::string scratch_file(const std::string& name) {
    static const ScratchDirectory directory;
    return directory.path() + "/" + name;
}

}  // namespace sim
