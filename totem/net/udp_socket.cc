#include "totem/net/udp_socket.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <linux/filter.h>
#include <netinet/udp.h>

namespace totem::net {

namespace {

// Holds several rotations of a full window at the kernel's accounting of about twice the frame
// size.
constexpr int kBufferBytes = 8 * 1024 * 1024;
// TC_PRIO_INTERACTIVE, the highest an unprivileged process may ask for: ahead of bulk traffic.
constexpr int kPriority = 6;

[[nodiscard]] int set_option(int fd, int level, int name, int value) {
    return setsockopt(fd, level, name, &value, sizeof value) == 0 ? 0 : errno;
}

void raise_buffers(int fd) {
    // The forced form passes the system's limit but needs CAP_NET_ADMIN; the plain one is cut to
    // it.
    if (set_option(fd, SOL_SOCKET, SO_RCVBUFFORCE, kBufferBytes) != 0) {
        static_cast<void>(set_option(fd, SOL_SOCKET, SO_RCVBUF, kBufferBytes));
    }
    if (set_option(fd, SOL_SOCKET, SO_SNDBUFFORCE, kBufferBytes) != 0) {
        static_cast<void>(set_option(fd, SOL_SOCKET, SO_SNDBUF, kBufferBytes));
    }
}

// Binding to an address that is not there (yet) lets a node start before its network does.
[[nodiscard]] int allow_absent_address(int fd, IpAddress::Family family) {
    return family == IpAddress::Family::kV4 ? set_option(fd, IPPROTO_IP, IP_FREEBIND, 1)
                                            : set_option(fd, IPPROTO_IPV6, IPV6_FREEBIND, 1);
}

[[nodiscard]] in_addr to_in_addr(const IpAddress& address) {
    in_addr result{};
    std::memcpy(&result, address.bytes.data(), sizeof result);
    return result;
}

[[nodiscard]] in6_addr to_in6_addr(const IpAddress& address) {
    in6_addr result{};
    std::memcpy(&result, address.bytes.data(), sizeof result);
    return result;
}

[[nodiscard]] int set_membership(int fd, int option, const IpAddress& group,
                                 unsigned interface_index) {
    if (group.family == IpAddress::Family::kV4) {
        ip_mreqn request{};
        request.imr_multiaddr = to_in_addr(group);
        request.imr_ifindex = static_cast<int>(interface_index);
        return setsockopt(fd, IPPROTO_IP, option, &request, sizeof request) == 0 ? 0 : errno;
    }
    ipv6_mreq request{};
    request.ipv6mr_multiaddr = to_in6_addr(group);
    request.ipv6mr_interface = interface_index;
    return setsockopt(fd, IPPROTO_IPV6, option, &request, sizeof request) == 0 ? 0 : errno;
}

// Sets what every socket gets; the name of the call that failed or nullptr.
[[nodiscard]] const char* set_common(int fd, IpAddress::Family family, const BindOptions& options) {
    if (options.reuse_address && set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) != 0) {
        return "SO_REUSEADDR";
    }
    if (options.broadcast && set_option(fd, SOL_SOCKET, SO_BROADCAST, 1) != 0) {
        return "SO_BROADCAST";
    }
    if (family == IpAddress::Family::kV6 && set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1) != 0) {
        return "IPV6_V6ONLY";
    }
    if (allow_absent_address(fd, family) != 0) {
        return "IP_FREEBIND";
    }
    // Before SO_PRIORITY, which IP_TOS overwrites.
    const bool v4 = family == IpAddress::Family::kV4;
    if (options.dscp != 0 && set_option(fd, v4 ? IPPROTO_IP : IPPROTO_IPV6,
                                        v4 ? IP_TOS : IPV6_TCLASS, options.dscp << 2U) != 0) {
        return v4 ? "IP_TOS" : "IPV6_TCLASS";
    }
    static_cast<void>(set_option(fd, SOL_SOCKET, SO_PRIORITY, kPriority));
    raise_buffers(fd);
    if (options.send_only) {
        static_cast<void>(set_option(fd, SOL_SOCKET, SO_RCVBUF, 0));
    }
    return nullptr;
}

SocketAddress socket_address_of(const IpAddress& address, std::uint16_t port) {
    SocketAddress result;
    if (address.family == IpAddress::Family::kV4) {
        sockaddr_in v4{};
        v4.sin_family = AF_INET;
        v4.sin_port = htons(port);
        v4.sin_addr = to_in_addr(address);
        std::memcpy(&result.storage, &v4, sizeof v4);
        result.size = sizeof v4;
    } else {
        sockaddr_in6 v6{};
        v6.sin6_family = AF_INET6;
        v6.sin6_port = htons(port);
        v6.sin6_addr = to_in6_addr(address);
        v6.sin6_scope_id = address.scope;
        std::memcpy(&result.storage, &v6, sizeof v6);
        result.size = sizeof v6;
    }
    return result;
}

}  // namespace

SocketAddress to_socket_address(const IpAddress& address, std::uint16_t port) {
    return address.is_unspecified() ? SocketAddress{} : socket_address_of(address, port);
}

IpAddress from_socket_address(const sockaddr_storage& storage) {
    IpAddress address;
    if (storage.ss_family == AF_INET) {
        sockaddr_in v4{};
        std::memcpy(&v4, &storage, sizeof v4);
        std::memcpy(address.bytes.data(), &v4.sin_addr, sizeof v4.sin_addr);
        address.family = IpAddress::Family::kV4;
    } else if (storage.ss_family == AF_INET6) {
        sockaddr_in6 v6{};
        std::memcpy(&v6, &storage, sizeof v6);
        std::memcpy(address.bytes.data(), &v6.sin6_addr, sizeof v6.sin6_addr);
        address.family = IpAddress::Family::kV6;
        address.scope = v6.sin6_scope_id;
    }
    return address;
}

Result<FileDescriptor, SocketError> open_socket(const IpAddress& address, std::uint16_t port,
                                                const BindOptions& options) {
    const int family = address.family == IpAddress::Family::kV4 ? AF_INET : AF_INET6;
    FileDescriptor socket(::socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket.valid()) {
        return std::unexpected{SocketError{"socket", errno}};
    }
    if (const char* failed = set_common(socket.get(), address.family, options)) {
        return std::unexpected{SocketError{failed, errno}};
    }
    const SocketAddress target = socket_address_of(address, port);
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as sockets have it
    const auto* name = reinterpret_cast<const sockaddr*>(&target.storage);
    if (::bind(socket.get(), name, target.size) != 0) {
        return std::unexpected{SocketError{"bind", errno}};
    }
    return socket;
}

std::optional<std::uint32_t> route_mtu(const IpAddress& local, const SocketAddress& to) {
    const auto socket = open_socket(local, 0, {.send_only = true});
    const bool v4 = local.family == IpAddress::Family::kV4;
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as sockets have it
    const auto* name = reinterpret_cast<const sockaddr*>(&to.storage);
    std::uint32_t mtu = 0;
    socklen_t size = sizeof mtu;
    const bool known = socket && ::connect(socket->get(), name, to.size) == 0 &&
                       ::getsockopt(socket->get(), v4 ? IPPROTO_IP : IPPROTO_IPV6,
                                    v4 ? IP_MTU : IPV6_MTU, &mtu, &size) == 0;
    return known ? std::optional(mtu) : std::nullopt;
}

int segmentation_error(int fd) { return set_option(fd, SOL_UDP, UDP_SEGMENT, 0); }

int receive_coalesced(int fd) { return set_option(fd, SOL_UDP, UDP_GRO, 1); }

int set_multicast_out(int fd, const MulticastOut& out) {
    int failed = 0;
    const auto set = [&](int level, int name, int value) {
        const int code = set_option(fd, level, name, value);
        failed = failed == 0 ? code : failed;
    };
    if (out.local.family == IpAddress::Family::kV4) {
        ip_mreqn request{};
        request.imr_address = to_in_addr(out.local);
        request.imr_ifindex = static_cast<int>(out.interface_index);
        if (setsockopt(fd, IPPROTO_IP, IP_MULTICAST_IF, &request, sizeof request) != 0) {
            failed = errno;
        }
        set(IPPROTO_IP, IP_MULTICAST_LOOP, 0);
        set(IPPROTO_IP, IP_MULTICAST_TTL, out.ttl);
        return failed;
    }
    set(IPPROTO_IPV6, IPV6_MULTICAST_IF, static_cast<int>(out.interface_index));
    set(IPPROTO_IPV6, IPV6_MULTICAST_LOOP, 0);
    set(IPPROTO_IPV6, IPV6_MULTICAST_HOPS, out.ttl);
    return failed;
}

int join_group(int fd, const IpAddress& group, unsigned interface_index) {
    if (group.family == IpAddress::Family::kV4) {
        return set_membership(fd, IP_ADD_MEMBERSHIP, group, interface_index);
    }
    return set_membership(fd, IPV6_JOIN_GROUP, group, interface_index);
}

// The kernel compares the interface of a membership only for IPv4 multicast. Elsewhere a filter
// does it: unlike SO_BINDTODEVICE, it can be replaced without privileges.
int receive_only_on(int fd, const IpAddress& group, unsigned interface_index) {
    if (group.family == IpAddress::Family::kV6) {
        static_cast<void>(set_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_ALL, 0));  // Linux 4.20
    } else if (group.is_multicast()) {
        return set_option(fd, IPPROTO_IP, IP_MULTICAST_ALL, 0);
    }
    constexpr std::uint32_t kWholeDatagram = 0xFFFFFFFFU;
    std::array<sock_filter, 4> code{{
        {BPF_LD | BPF_W | BPF_ABS, 0, 0, static_cast<std::uint32_t>(SKF_AD_OFF + SKF_AD_IFINDEX)},
        {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, interface_index},
        {BPF_RET | BPF_K, 0, 0, kWholeDatagram},
        {BPF_RET | BPF_K, 0, 0, 0},
    }};
    const sock_fprog program{code.size(), code.data()};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0 ? 0 : errno;
}

void leave_group(int fd, const IpAddress& group, unsigned interface_index) {
    const bool v4 = group.family == IpAddress::Family::kV4;
    static_cast<void>(
        set_membership(fd, v4 ? IP_DROP_MEMBERSHIP : IPV6_LEAVE_GROUP, group, interface_index));
}

}  // namespace totem::net
