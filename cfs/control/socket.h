// What both ends of the control socket need: a descriptor with an owner, and the address.
#pragma once

#include <optional>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <utility>

namespace cfs::control {

class Socket {
  public:
    explicit Socket(int fd = -1) noexcept : fd_(fd) {}
    Socket(Socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
    Socket& operator=(Socket&& other) noexcept {
        std::swap(fd_, other.fd_);
        return *this;
    }
    Socket(const Socket&) = delete;
    Socket& operator=(const Socket&) = delete;
    ~Socket() {
        if (fd_ >= 0) {
            ::close(fd_);
        }
    }

    [[nodiscard]] int fd() const noexcept { return fd_; }

  private:
    int fd_;
};

struct Address {
    sockaddr_un value{};

    // Absent if `path` is empty or too long for a socket.
    [[nodiscard]] static std::optional<Address> of(const std::string& path) {
        Address address;
        if (path.empty() || path.size() >= sizeof address.value.sun_path) {
            return std::nullopt;
        }
        address.value.sun_family = AF_UNIX;
        path.copy(address.value.sun_path, path.size());
        return address;
    }

    [[nodiscard]] const sockaddr* generic() const noexcept {
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the socket API
        return reinterpret_cast<const sockaddr*>(&value);
    }
};

}  // namespace cfs::control
