#include "totem/host/route.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>

namespace totem::host {

namespace {

using AddressBytes = std::array<std::uint8_t, 16>;  // IPv4 takes the first four

std::uint8_t family_of(const std::string& address) {
    return address.find(':') == std::string::npos ? AF_INET : AF_INET6;
}

AddressBytes address_bytes(const std::string& address) {
    AddressBytes bytes{};
    ::inet_pton(family_of(address), address.c_str(), bytes.data());
    return bytes;
}

template <typename Value>
void append_raw(std::string& message, const Value& value, std::size_t size = sizeof(Value)) {
    message.resize(message.size() + size);
    std::memcpy(&message[message.size() - size], &value, size);
}

// All zero if the message ends too early.
template <typename Value>
Value raw_at(std::string_view message, std::size_t at) {
    Value value{};
    if (at + sizeof value <= message.size()) {
        std::memcpy(&value, &message[at], sizeof value);
    }
    return value;
}

// See rtnetlink(7).
std::string route_request(const std::string& own, const std::string& peer) {
    rtmsg route{};
    route.rtm_family = family_of(own);
    const std::size_t size = route.rtm_family == AF_INET ? 4 : 16;
    route.rtm_src_len = route.rtm_dst_len = static_cast<std::uint8_t>(8 * size);
    const auto length = static_cast<std::uint16_t>(sizeof(rtattr) + size);
    const auto total =
        static_cast<std::uint32_t>(sizeof(nlmsghdr) + sizeof route + length + length);
    std::string request;
    append_raw(request, nlmsghdr{total, RTM_GETROUTE, NLM_F_REQUEST, 0, 0});
    append_raw(request, route);
    append_raw(request, rtattr{length, RTA_SRC});
    append_raw(request, address_bytes(own), size);
    append_raw(request, rtattr{length, RTA_DST});
    append_raw(request, address_bytes(peer), size);
    return request;
}

Route route_in(std::string_view reply) {
    if (raw_at<nlmsghdr>(reply, 0).nlmsg_type == NLMSG_ERROR) {
        const int error = -raw_at<int>(reply, sizeof(nlmsghdr));
        // The last two come from routes of the types prohibit and blackhole.
        const bool refused =
            error == ENETUNREACH || error == EHOSTUNREACH || error == EACCES || error == EINVAL;
        return {refused ? error : 0};
    }
    std::array<char, IF_NAMESIZE> name{};
    for (std::size_t at = sizeof(nlmsghdr) + sizeof(rtmsg);;) {
        const auto attribute = raw_at<rtattr>(reply, at);
        if (attribute.rta_len == 0) {
            return {.interface = name.data()};
        }
        if (attribute.rta_type == RTA_OIF) {
            ::if_indextoname(raw_at<unsigned>(reply, at + sizeof attribute), name.data());
        }
        at += RTA_ALIGN(attribute.rta_len);
    }
}

// `rule` is one message of a dump. An attribute of a later kernel counts as a condition.
bool is_finer_rule(std::string_view rule) {
    static constexpr auto kPlain = std::to_array<int>(
        {FRA_DST, FRA_SRC, FRA_IIFNAME, FRA_GOTO, FRA_PRIORITY, FRA_FLOW, FRA_TABLE, FRA_PAD,
         FRA_PROTOCOL, FRA_SUPPRESS_IFGROUP, FRA_SUPPRESS_PREFIXLEN});
    for (std::size_t at = sizeof(nlmsghdr) + sizeof(fib_rule_hdr);;) {
        const auto attribute = raw_at<rtattr>(rule, at);
        if (attribute.rta_len == 0) {
            return raw_at<fib_rule_hdr>(rule, sizeof(nlmsghdr)).tos != 0;
        }
        if (std::ranges::count(kPlain, attribute.rta_type) == 0) {
            return true;
        }
        at += RTA_ALIGN(attribute.rta_len);
    }
}

// The kernel has the next part of a dump ready when recv() returns.
bool receives_finer_rule(int socket) {
    std::array<char, 8192> buffer{};
    for (std::string_view part;;) {
        if (part.empty()) {
            const ssize_t size = ::recv(socket, buffer.data(), buffer.size(), 0);
            part = {buffer.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
        }
        const auto header = raw_at<nlmsghdr>(part, 0);
        if (header.nlmsg_type != RTM_NEWRULE) {
            return false;  // the end, or a kernel without rules
        }
        if (is_finer_rule(part.substr(0, header.nlmsg_len))) {
            return true;
        }
        part.remove_prefix(std::min<std::size_t>(NLMSG_ALIGN(header.nlmsg_len), part.size()));
    }
}

}  // namespace

// The kernel has answered when send() returns.
Route route_between(const std::string& own, const std::string& peer) {
    if (own.starts_with("fe80:")) {
        return {};  // the socket's scope chooses the interface
    }
    const std::string request = route_request(own, peer);
    const int socket = ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    std::array<char, 4096> reply{};
    const bool sent = ::send(socket, request.data(), request.size(), 0) > 0;
    const ssize_t size = sent ? ::recv(socket, reply.data(), reply.size(), 0) : 0;
    ::close(socket);
    return size > 0 ? route_in({reply.data(), static_cast<std::size_t>(size)}) : Route{};
}

bool has_finer_rules(const std::string& own) {
    fib_rule_hdr rule{};
    rule.family = family_of(own);
    std::string request;
    append_raw(request, nlmsghdr{sizeof(nlmsghdr) + sizeof rule, RTM_GETRULE,
                                 NLM_F_REQUEST | NLM_F_DUMP, 0, 0});
    append_raw(request, rule);
    const int socket = ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    const bool found =
        ::send(socket, request.data(), request.size(), 0) > 0 && receives_finer_rule(socket);
    ::close(socket);
    return found;
}

bool same_subnet(const std::string& own, const std::string& peer, const std::string& netmask) {
    const auto subnet = [mask = address_bytes(netmask)](AddressBytes bytes) {
        for (std::size_t i = 0; i < bytes.size(); ++i) {
            bytes.at(i) &= mask.at(i);
        }
        return bytes;
    };
    return subnet(address_bytes(own)) == subnet(address_bytes(peer));
}

}  // namespace totem::host
