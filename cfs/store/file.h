// File: an open file descriptor. A file that it creates has mode 0600.
#pragma once

#include <fcntl.h>
#include <string>
#include <unistd.h>

namespace cfs::sqlite {

class File {
  public:
    File(const std::string& path, int flags) noexcept
        : fd_(::open(path.c_str(), flags | O_CLOEXEC, 0600)) {}
    File(const File&) = delete;
    File& operator=(const File&) = delete;
    File(File&&) = delete;
    File& operator=(File&&) = delete;
    ~File() {
        if (fd_ >= 0) {
            ::close(fd_);
        }
    }
    [[nodiscard]] int fd() const noexcept { return fd_; }
    [[nodiscard]] bool is_open() const noexcept { return fd_ >= 0; }
    [[nodiscard]] bool sync() const noexcept { return ::fsync(fd_) == 0; }

  private:
    int fd_;
};

}  // namespace cfs::sqlite
