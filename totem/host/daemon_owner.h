// Which ring daemon a client may believe. Any local user can take the daemon's abstract socket
// names while it is down, so a client accepts only root's daemon, or that of its own user.
#pragma once

#include <algorithm>
#include <iterator>
#include <string_view>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace totem::host {

inline constexpr std::string_view kUntrustedDaemon =
    "it runs as neither root nor this user, and is not used; find it with 'ss -xlp src @cmap*'";

// `fd` is a connected Unix stream socket.
[[nodiscard]] inline bool peer_is_trusted(int fd) {
    ucred peer{};
    socklen_t size = sizeof peer;
    return ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
           (peer.uid == 0 || peer.uid == ::geteuid());
}

// `fd` comes from one of corosync's client libraries. With `qb_ipc_type: socket` it is a datagram
// socket, which does not know its peer; then the owner of the daemon's socket name counts.
[[nodiscard]] inline bool daemon_is_trusted(int fd) {
    int type = 0;
    socklen_t size = sizeof type;
    if (::getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type == SOCK_STREAM) {
        return peer_is_trusted(fd);
    }
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::ranges::copy(std::string_view("cmap"), std::next(std::begin(address.sun_path)));
    const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as sockets have it
    const auto* name = reinterpret_cast<const sockaddr*>(&address);
    const bool trusted = ::connect(probe, name, sizeof address) == 0 && peer_is_trusted(probe);
    ::close(probe);
    return trusted;
}

}  // namespace totem::host
