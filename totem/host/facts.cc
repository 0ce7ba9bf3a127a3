#include "totem/host/facts.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <grp.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <optional>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace totem::host {

namespace {

unsigned prefix_length(const config::IpAddress& mask) {
    unsigned bits = 0;
    for (const std::uint8_t byte : mask.bytes) {
        bits += static_cast<unsigned>(std::popcount(byte));
    }
    return bits;
}

void add_interfaces(config::HostFacts& facts) {
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) {
        return;
    }
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        const std::uint32_t index = ::if_nametoindex(entry->ifa_name);
        facts.interface_indexes[entry->ifa_name] = index;
        const auto address = to_address(entry->ifa_addr);
        if (!address) {
            continue;
        }
        config::HostInterface interface;
        interface.name = entry->ifa_name;
        interface.index = index;
        interface.address = *address;
        interface.up = (entry->ifa_flags & IFF_UP) != 0;
        if (const auto mask = to_address(entry->ifa_netmask)) {
            interface.prefix = prefix_length(*mask);
        }
        facts.interfaces.push_back(std::move(interface));
    }
    ::freeifaddrs(list);
}

// The id of a user or group. What `look_up` (getpwnam_r, getgrnam_r) finds needs room for the names
// of all members, and how much that is only trying tells.
template <typename Entry, typename Id>
std::optional<Id> id_of(const std::string& name,
                        int (*look_up)(const char*, Entry*, char*, std::size_t, Entry**),
                        Id Entry::*id) {
    constexpr std::size_t kRoomMax = std::size_t{16} * 1024 * 1024;
    Entry entry{};
    Entry* found = nullptr;
    std::vector<char> room(4096);
    int error = 0;
    while ((error = look_up(name.c_str(), &entry, room.data(), room.size(), &found)) == ERANGE &&
           room.size() < kRoomMax) {
        room.resize(room.size() * 2);
    }
    return error == 0 && found != nullptr ? std::optional(entry.*id) : std::nullopt;
}

}  // namespace

std::optional<config::IpAddress> to_address(const sockaddr* from) {
    config::IpAddress address;
    if (from != nullptr && from->sa_family == AF_INET) {
        sockaddr_in v4{};
        std::memcpy(&v4, from, sizeof v4);
        address.family = config::IpAddress::Family::kV4;
        std::memcpy(address.bytes.data(), &v4.sin_addr, sizeof v4.sin_addr);
        return address;
    }
    if (from != nullptr && from->sa_family == AF_INET6) {
        sockaddr_in6 v6{};
        std::memcpy(&v6, from, sizeof v6);
        address.family = config::IpAddress::Family::kV6;
        std::memcpy(address.bytes.data(), &v6.sin6_addr, sizeof v6.sin6_addr);
        return address;
    }
    return std::nullopt;
}

std::vector<config::IpAddress> look_up(const std::string& name) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* list = nullptr;
    std::vector<config::IpAddress> found;
    if (::getaddrinfo(name.c_str(), nullptr, &hints, &list) != 0) {
        return found;
    }
    for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
        const auto address = to_address(entry->ai_addr);
        if (address && std::ranges::find(found, *address) == found.end()) {
            found.push_back(*address);
        }
    }
    ::freeaddrinfo(list);
    return found;
}

std::string host_name() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

config::HostFacts facts_for(const config::ClusterConfig& cluster) {
    const config::Lookups wanted = config::lookups(cluster);
    config::HostFacts facts;
    facts.hostname = host_name();
    add_interfaces(facts);
    for (const std::string& name : wanted.names) {
        facts.resolved[name] = look_up(name);
    }
    for (const std::string& name : wanted.users) {
        if (const auto id = id_of(name, &::getpwnam_r, &passwd::pw_uid)) {
            facts.users[name] = *id;
        }
    }
    for (const std::string& name : wanted.groups) {
        if (const auto id = id_of(name, &::getgrnam_r, &::group::gr_gid)) {
            facts.groups[name] = *id;
        }
    }
    return facts;
}

}  // namespace totem::host
