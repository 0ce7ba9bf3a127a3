#include "cfs/daemon/control/control_socket.h"

#include <cerrno>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include "cfs/control/protocol.h"

namespace cfs {

namespace {

constexpr std::size_t kControlConnectionsMax = 64;  // further ones wait in the backlog
constexpr std::chrono::seconds kControlConnectionTimeout{30};

}  // namespace

// Tickets also name requests to other nodes. A late reply must not match one of a later process.
ControlSocket::ControlSocket() : next_ticket_(static_cast<std::uint64_t>(::getpid()) << 32U) {}

ControlSocket::~ControlSocket() {
    if (!path_.empty()) {
        ::unlink(path_.c_str());
    }
}

std::string ControlSocket::listen(const std::string& path) {
    const auto address = control::Address::of(path);
    if (!address) {
        return path + ": the path is too long for a socket";
    }
    totem::net::FileDescriptor socket(
        ::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    ::unlink(path.c_str());
    // No client can connect before listen(), and by then the mode is set.
    if (socket.get() < 0 || ::bind(socket.get(), address->generic(), sizeof address->value) != 0 ||
        ::chmod(path.c_str(), S_IRUSR | S_IWUSR) != 0 || ::listen(socket.get(), SOMAXCONN) != 0) {
        return path + ": " + std::generic_category().message(errno);
    }
    path_ = path;
    listener_ = std::move(socket);
    return {};
}

std::vector<pollfd> ControlSocket::descriptors() const {
    std::vector<pollfd> polled;
    if (connections_.size() < kControlConnectionsMax) {
        polled.push_back({listener_.get(), POLLIN, 0});
    }
    for (const auto& [ticket, connection] : connections_) {
        if (!connection.asked) {
            polled.push_back({connection.socket.get(), POLLIN, 0});
        }
    }
    return polled;
}

std::optional<totem::Instant> ControlSocket::wake_at() const {
    return connections_.empty() ? std::nullopt
                                : std::optional(connections_.begin()->second.deadline);
}

void ControlSocket::accept(totem::Instant now) {
    while (connections_.size() < kControlConnectionsMax) {
        totem::net::FileDescriptor socket(
            ::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
        if (socket.get() < 0) {
            return;
        }
        connections_[next_ticket_++] = {std::move(socket), now + kControlConnectionTimeout};
    }
}

std::vector<ControlSocket::Received> ControlSocket::receive(totem::Instant now) {
    accept(now);
    std::vector<Received> received;
    for (auto& [ticket, connection] : connections_) {
        if (connection.asked) {
            continue;
        }
        // One byte more than allowed, so that the decoder refuses what was cut off here.
        std::string bytes(control::kRequestBytesMax + 1, '\0');
        const ssize_t size = ::recv(connection.socket.get(), bytes.data(), bytes.size(), 0);
        if (size > 0) {
            bytes.resize(static_cast<std::size_t>(size));
            received.push_back({ticket, std::move(bytes)});
            connection.asked = true;
        } else if (size == 0 || errno != EAGAIN) {
            connection.deadline = now;
        }
    }
    std::erase_if(connections_, [now](const auto& each) { return each.second.deadline <= now; });
    return received;
}

void ControlSocket::reply(std::uint64_t ticket, const std::string& bytes) {
    if (const auto connection = connections_.extract(ticket)) {
        // If this fails, the client sees the connection close.
        ::send(connection.mapped().socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    }
}

}  // namespace cfs
