#include "pvecm/preflight/prober.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <system_error>
#include <utility>

#include "totem/core/byte_io.h"
#include "totem/core/text.h"
#include "totem/net/interface_watch.h"

namespace pvecm::preflight {

namespace {

namespace net = totem::net;

// Token 8, send time 8, sender 1, kind 1; zeros fill the rest.
constexpr std::size_t kProbeBytes = 18;
constexpr std::size_t kDelaysMax = 4096;
constexpr int kSparePorts = 7;

void switch_on(const net::FileDescriptor& socket, int level, int name, int value = 1) {
    ::setsockopt(socket.get(), level, name, &value, sizeof value);
}

std::int64_t wall_clock_ns() {
    return std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count();
}

// The kernel's time of arrival does not depend on when this process gets to run.
std::int64_t arrival_ns(msghdr& header) {
    const cmsghdr* control = CMSG_FIRSTHDR(&header);
    if (control == nullptr || control->cmsg_type != SCM_TIMESTAMPNS) {
        return wall_clock_ns();
    }
    timespec time{};
    std::memcpy(&time, CMSG_DATA(control), sizeof time);
    return std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
}

}  // namespace

totem::Result<void> Prober::open(Options options) {
    options_ = std::move(options);
    net::IpAddress local = options_.addresses.at(options_.self);
    const unsigned interface = net::interface_of(local).value_or(net::InterfaceState{}).index;
    for (net::IpAddress& address : options_.addresses) {
        address.scope = address.needs_scope() ? interface : 0;
    }
    local = options_.addresses[options_.self];
    // No cluster name yields these groups.
    const auto group = *net::IpAddress::parse(local.is_v4() ? "239.255.54.5" : "ff15::5405:0:1");
    port_ = options_.port;
    auto unicast = net::open_socket(local, port_, {});
    while (!unicast && unicast.error().code == EADDRINUSE && port_ < options_.port + kSparePorts) {
        unicast = net::open_socket(local, ++port_, {});
    }
    auto multicast = net::open_socket(group, options_.port, {.reuse_address = true});
    auto sender = net::open_socket(local, 0, {.send_only = true});
    for (const auto* opened : {&unicast, &multicast, &sender}) {
        if (!*opened) {
            return std::unexpected{totem::text(
                "cannot open UDP port {} on {}: {}", options_.port, net::text_with_zone(local),
                std::generic_category().message(opened->error().code))};
        }
    }
    unicast_ = std::move(*unicast);
    multicast_ = std::move(*multicast);
    sender_ = std::move(*sender);
    switch_on(unicast_, SOL_SOCKET, SO_TIMESTAMPNS);
    if (local.is_v4()) {
        switch_on(sender_, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE);
    } else {
        switch_on(sender_, IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_PROBE);
    }
    // On an interface without multicast these fail, and the result says that none arrives.
    static_cast<void>(net::join_group(multicast_.get(), group, interface));
    static_cast<void>(net::receive_only_on(multicast_.get(), group, interface));
    if (net::set_multicast_out(sender_.get(), {local, interface, options_.ttl}) == 0) {
        group_ = {net::to_socket_address(group, options_.port)};
    }
    arrivals_.resize(options_.addresses.size());
    delays_.resize(options_.addresses.size());
    return {};
}

void Prober::set_ports(const std::vector<std::uint16_t>& ports) {
    peers_.clear();
    for (std::size_t i = 0; i < std::min(ports.size(), options_.addresses.size()); ++i) {
        if (i != options_.self) {
            peers_.push_back(net::to_socket_address(options_.addresses[i], ports[i]));
        }
    }
}

std::size_t Prober::header_bytes() const { return options_.addresses.front().is_v4() ? 28 : 48; }

void Prober::send(Probe probe, std::size_t bytes) {
    std::vector<std::byte> datagram(std::max(bytes, header_bytes() + kProbeBytes) - header_bytes());
    const bool unicast = probe == Probe::kUnicast || probe == Probe::kSize;
    for (const net::SocketAddress& to : unicast ? peers_ : group_) {
        totem::ByteWriter out(datagram);
        out.u64(options_.token);
        out.u64(static_cast<std::uint64_t>(wall_clock_ns()));
        out.u8(static_cast<std::uint8_t>(options_.self));
        out.u8(static_cast<std::uint8_t>(probe));
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the socket API needs it
        const auto* name = reinterpret_cast<const sockaddr*>(&to.storage);
        ::sendto(sender_.get(), datagram.data(), datagram.size(), 0, name, to.size);
    }
}

void Prober::receive() {
    constexpr int kDatagramsMax = 100'000;  // other traffic must not keep it here for ever
    for (const int socket : {unicast_.get(), multicast_.get()}) {
        int count = 0;
        while (count < kDatagramsMax && receive_one(socket)) {
            ++count;
        }
    }
}

bool Prober::receive_one(int socket) {
    std::array<std::byte, kProbeBytes> bytes{};
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(timespec))> control{};
    iovec vector{bytes.data(), bytes.size()};
    msghdr header{};
    header.msg_iov = &vector;
    header.msg_iovlen = 1;
    header.msg_control = control.data();
    header.msg_controllen = control.size();
    const ssize_t size = ::recvmsg(socket, &header, MSG_TRUNC);
    totem::ByteReader in(bytes);
    const std::uint64_t token = in.u64();
    const std::uint64_t sent = in.u64();
    const std::size_t sender = in.u8();
    const auto probe = static_cast<Probe>(in.u8());
    if (std::cmp_less(size, kProbeBytes) || token != options_.token || sender >= arrivals_.size()) {
        return size >= 0;
    }
    Arrivals& got = arrivals_[sender];
    got.unicast += probe == Probe::kUnicast ? 1 : 0;
    got.multicast += probe == Probe::kMulticast ? 1 : 0;
    got.long_early += probe == Probe::kLongEarly ? 1 : 0;
    got.long_late += probe == Probe::kLongLate ? 1 : 0;
    if (socket == unicast_.get()) {
        got.largest = std::max(got.largest, static_cast<std::uint64_t>(size) + header_bytes());
    }
    if (probe == Probe::kUnicast && delays_[sender].size() < kDelaysMax) {
        delays_[sender].push_back(
            static_cast<std::int64_t>(static_cast<std::uint64_t>(arrival_ns(header)) - sent));
    }
    return true;
}

Arrivals Prober::arrivals_from(std::size_t machine) {
    std::vector<std::int64_t>& delays = delays_.at(machine);
    std::ranges::sort(delays);
    arrivals_[machine].delay_ns = delays.empty() ? 0 : delays[delays.size() / 2];
    return arrivals_[machine];
}

}  // namespace pvecm::preflight
