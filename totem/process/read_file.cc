#include "totem/process/read_file.h"

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace totem::process {

Result<std::string, int> read_file(const std::string& path) {
    // Opening a pipe would wait for somebody who writes.
    const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return std::unexpected{errno};
    }
    struct stat status {};
    if (::fstat(fd, &status) != 0 || !(S_ISREG(status.st_mode) || S_ISDIR(status.st_mode))) {
        ::close(fd);
        return std::unexpected{EINVAL};
    }
    std::string text;
    std::array<char, 16384> piece{};
    ssize_t got = 1;
    while (got > 0 && text.size() <= kReadFileMax) {
        got = ::read(fd, piece.data(), piece.size());
        if (got > 0) {
            text.append(piece.data(), static_cast<std::size_t>(got));
        } else if (got < 0 && errno == EINTR) {
            got = 1;
        }
    }
    const int problem = got < 0 ? errno : text.size() > kReadFileMax ? EFBIG : 0;
    ::close(fd);
    if (problem != 0) {
        return std::unexpected{problem};
    }
    return text;
}

std::string read_file_problem(int code) {
    return code == EINVAL ? "not a regular file" : std::generic_category().message(code);
}

}  // namespace totem::process
