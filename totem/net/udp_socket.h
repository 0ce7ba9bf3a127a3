// The sockets of a link and the conversion of addresses for the kernel. Plain system calls.
//
// Source: wire.md 1 (which socket is bound to what, and with which options).
#pragma once

#include <cstdint>
#include <netinet/in.h>
#include <optional>
#include <sys/socket.h>

#include "totem/core/result.h"
#include "totem/net/address.h"
#include "totem/net/file_descriptor.h"

namespace totem::net {

// What the kernel wants for an address and a port.
struct SocketAddress {
    sockaddr_storage storage{};
    socklen_t size = 0;
};
// Of size 0 for an unspecified address, which the kernel would take for this host.
[[nodiscard]] SocketAddress to_socket_address(const IpAddress& address, std::uint16_t port);
// kNone for a family that is neither IPv4 nor IPv6.
[[nodiscard]] IpAddress from_socket_address(const sockaddr_storage& storage);

// The system call that failed, and why.
struct SocketError {
    const char* call = "";
    int code = 0;
};

struct BindOptions {
    bool reuse_address = false;
    bool broadcast = false;
    bool send_only = false;  // never read, so its receive buffer is as small as can be
    std::uint8_t dscp = 0;
};

// A non-blocking UDP socket bound to address:port, with large buffers and the priority of cluster
// traffic. The address need not be on an interface yet.
[[nodiscard]] Result<FileDescriptor, SocketError> open_socket(const IpAddress& address,
                                                              std::uint16_t port,
                                                              const BindOptions& options);

// The MTU of the kernel's route from `local` to `to`. Absent if there is no route.
[[nodiscard]] std::optional<std::uint32_t> route_mtu(const IpAddress& local,
                                                     const SocketAddress& to);

// 0 if the kernel can cut one buffer into datagrams (UDP_SEGMENT, Linux 4.18), else errno. An older
// kernel would ignore the request, and send the buffer as one long datagram.
[[nodiscard]] int segmentation_error(int fd);
// Lets the kernel hand over several datagrams of one sender as one buffer (UDP_GRO, Linux 5.0),
// which only ReceiveBatch can read. Returns errno or 0.
[[nodiscard]] int receive_coalesced(int fd);

// How multicasts leave through `fd`: on the interface of `local`, not looped back. Errors are
// returned as errno, 0 is success.
struct MulticastOut {
    IpAddress local;
    unsigned interface_index = 0;
    std::uint8_t ttl = 1;
};
[[nodiscard]] int set_multicast_out(int fd, const MulticastOut& out);
// Joins `group` on that interface.
[[nodiscard]] int join_group(int fd, const IpAddress& group, unsigned interface_index);
// Makes a socket that is bound to `group`, or to the broadcast address, drop what arrives on any
// other interface. With index 0 it drops everything.
[[nodiscard]] int receive_only_on(int fd, const IpAddress& group, unsigned interface_index);
// The interface may be gone.
void leave_group(int fd, const IpAddress& group, unsigned interface_index);

// The sockets of a link that multicasts, and what is set up on its interface for them.
struct MulticastSockets {
    int sender = -1;
    int receiver = -1;
    IpAddress group;  // or the broadcast address
    std::uint8_t ttl = 1;
};

}  // namespace totem::net
