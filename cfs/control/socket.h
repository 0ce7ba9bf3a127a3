// The address of the control socket, for both of its ends.
#pragma once

#include <optional>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>

namespace cfs::control {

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
