// ControlSocket: the listening end of the control socket, and its connections. It never blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <poll.h>
#include <string>
#include <vector>

#include "cfs/control/socket.h"
#include "totem/core/types.h"
#include "totem/net/file_descriptor.h"

namespace cfs {

class ControlSocket {
  public:
    struct Received {
        std::uint64_t ticket = 0;  // names the connection
        std::string bytes;
    };

    ControlSocket();
    ~ControlSocket();  // removes the socket's file
    ControlSocket(const ControlSocket&) = delete;
    ControlSocket& operator=(const ControlSocket&) = delete;
    ControlSocket(ControlSocket&&) = delete;
    ControlSocket& operator=(ControlSocket&&) = delete;

    // Replaces a file at `path`, so the caller must hold the pid file. Only the user of this
    // process may connect. Empty, or why it cannot listen.
    [[nodiscard]] std::string listen(const std::string& path);

    // Call receive() when one of these is readable, and at wake_at().
    [[nodiscard]] std::vector<pollfd> descriptors() const;
    [[nodiscard]] std::optional<totem::Instant> wake_at() const;
    // The new requests. Also closes connections that are older than 30 s.
    [[nodiscard]] std::vector<Received> receive(totem::Instant now);
    // Sends `bytes` and closes the connection, if it is still open.
    void reply(std::uint64_t ticket, const std::string& bytes);

  private:
    struct Connection {
        totem::net::FileDescriptor socket;
        totem::Instant deadline{};
        bool asked = false;
    };

    void accept(totem::Instant now);

    std::string path_;
    totem::net::FileDescriptor listener_;
    std::map<std::uint64_t, Connection> connections_;  // by ticket, so the oldest first
    std::uint64_t next_ticket_;
};

}  // namespace cfs
