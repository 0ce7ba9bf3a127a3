#include "totem/net/interface_watch.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <ifaddrs.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <memory>
#include <net/if.h>
#include <poll.h>
#include <set>
#include <sys/eventfd.h>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "totem/host/route.h"
#include "totem/host/thread_shortage.h"

namespace totem::net {

namespace {

// IFF_LOWER_UP, which <net/if.h> lacks. IFF_RUNNING follows it up to a second later.
constexpr unsigned kCarrier = 1U << 16U;
constexpr unsigned kUsable = static_cast<unsigned>(IFF_UP) | kCarrier;
// The list of interfaces is long on a virtualisation host, and announcements come in bursts.
constexpr std::chrono::milliseconds kLookGap{20};

[[nodiscard]] bool holds(const ifaddrs& entry, const IpAddress& address) {
    if (entry.ifa_addr == nullptr ||
        (entry.ifa_addr->sa_family != AF_INET && entry.ifa_addr->sa_family != AF_INET6)) {
        return false;
    }
    sockaddr_storage storage{};
    const std::size_t size =
        entry.ifa_addr->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    std::memcpy(&storage, entry.ifa_addr, size);
    const IpAddress found = from_socket_address(storage);
    if (address.scope != 0 && found.scope != address.scope) {
        return false;
    }
    if (found.without_scope() == address.without_scope()) {
        return true;
    }
    // All of 127/8 is local though only 127.0.0.1 is listed.
    return address.is_loopback_v4() && found.is_loopback_v4();
}

// By name. Empty if the kernel cannot be asked.
std::set<std::string> interfaces_without_carrier() {
    std::set<std::string> names;
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) != 0) {
        return names;
    }
    const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(list, &freeifaddrs);
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if ((entry->ifa_flags & kUsable) != kUsable) {
            names.emplace(entry->ifa_name);
        }
    }
    return names;
}

}  // namespace

std::optional<InterfaceState> interface_of(const IpAddress& address) {
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) != 0) {
        return std::nullopt;
    }
    const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(list, &freeifaddrs);
    // In a routed mesh several interfaces have the address. One that works is enough.
    InterfaceState state;
    for (const ifaddrs* entry = list; entry != nullptr && !state.up; entry = entry->ifa_next) {
        if (holds(*entry, address)) {
            state = {(entry->ifa_flags & kUsable) == kUsable, if_nametoindex(entry->ifa_name)};
            if (state.index == 0) {
                return std::nullopt;
            }
        }
    }
    return state;
}

struct InterfaceWatch::Timer : boost::asio::steady_timer {
    using basic_waitable_timer::basic_waitable_timer;
};

InterfaceWatch::InterfaceWatch(boost::asio::io_context& io)
    : start_timer_(std::make_shared<Timer>(io)) {}

InterfaceWatch::State InterfaceWatch::open(Options options, std::chrono::milliseconds period,
                                           Tell tell) {
    options_ = std::move(options);
    tell_ = std::move(tell);
    period_ = period;
    std::array<char, IF_NAMESIZE> name{};
    if (options_.local.scope != 0 && if_indextoname(options_.local.scope, name.data()) != nullptr) {
        scope_name_ = name.data();
    }
    wakeup_ = FileDescriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    listen();
    look_again_ = true;
    const State first = look();
    start_thread();
    return first;
}

void InterfaceWatch::start_thread() {
    if (host::gets_threads([this] { thread_ = std::thread([this] { run(state_); }); })) {
        return;
    }
    start_timer_->expires_after(std::chrono::seconds(1));
    start_timer_->async_wait([this, timer = std::weak_ptr(start_timer_)](const auto& /*error*/) {
        if (!timer.expired()) {
            start_thread();
        }
    });
}

void InterfaceWatch::close() {
    start_timer_.reset();
    if (!thread_.joinable()) {
        return;
    }
    {
        const std::lock_guard lock(mutex_);
        stop_ = true;
    }
    stopping_.notify_one();
    ::eventfd_write(wakeup_.get(), 1);
    thread_.join();
}

void InterfaceWatch::set_period(std::chrono::milliseconds period) {
    const std::lock_guard lock(mutex_);
    period_ = period;
}

void InterfaceWatch::set_peers(std::vector<Peer> peers) {
    const std::lock_guard lock(mutex_);
    peers_ = std::move(peers);
}

// poll() ignores a descriptor that could not be opened.
void InterfaceWatch::await_announcement(std::chrono::milliseconds at_most) const {
    std::array<pollfd, 2> sources{{{announcements_.get(), POLLIN, 0}, {wakeup_.get(), POLLIN, 0}}};
    const std::chrono::milliseconds timeout =
        std::min<std::chrono::milliseconds>(at_most, std::chrono::hours(1));
    ::poll(sources.data(), sources.size(), static_cast<int>(timeout.count()));
}

void InterfaceWatch::run(State told) {
    options_.on_thread_start();
    std::unique_lock lock(mutex_);
    while (!stopping_.wait_for(lock, std::min(period_, kLookGap), [this] { return stop_; })) {
        const std::chrono::milliseconds period = period_;
        lock.unlock();
        await_announcement(period);
        const State now = look();
        if (now != told) {
            told = now;
            tell_(now);
        }
        lock.lock();
    }
}

InterfaceWatch::State InterfaceWatch::look() {
    // While down it is always looked at: what failed to be set up may succeed now.
    if (!changed() && state_.up) {
        return state_;
    }
    if (const unsigned scope = scope_name_.empty() ? 0 : if_nametoindex(scope_name_.c_str())) {
        options_.local.scope = scope;
    }
    const auto found = interface_of(options_.local);
    if (!found) {
        look_again_ = true;
        return state_;
    }
    if (!found->up) {
        state_ = {.cannot_send = cannot_send()};
    } else if (!state_.up || found->index != state_.index) {
        const int error = use(found->index);
        state_ = {error == 0, error, found->index};
    }
    return state_;
}

// False wherever a route is not known.
bool InterfaceWatch::cannot_send() {
    std::unique_lock lock(mutex_);
    std::vector<Peer> peers = peers_;
    lock.unlock();
    const IpAddress local = options_.local.without_scope();
    std::erase_if(peers,
                  [&local](const Peer& peer) { return peer.address.without_scope() == local; });
    if (peers.empty() || host::has_finer_rules(local.to_string())) {
        return false;
    }
    const std::set<std::string> dead = interfaces_without_carrier();
    return std::ranges::all_of(peers, [&](const Peer& peer) {
        if (peer.address.family != local.family) {
            return false;
        }
        const host::Route route = host::route_between(local.to_string(), peer.address.to_string());
        return route.refusal != 0 || dead.contains(route.interface);
    });
}

// Multicast belongs to an interface, not to an address: it is set up again whenever that changes.
// A membership outlives interface and address, dead, and the kernel allows only so many of a
// socket.
int InterfaceWatch::use(unsigned index) {
    if (!options_.multicast) {
        return 0;
    }
    const MulticastSockets& sockets = *options_.multicast;
    const int filter = receive_only_on(sockets.receiver, sockets.group, index);
    if (filter != 0 || !sockets.group.is_multicast()) {
        return filter;
    }
    const int out = set_multicast_out(
        sockets.sender, {.local = options_.local, .interface_index = index, .ttl = sockets.ttl});
    if (joined_ != 0) {
        leave_group(sockets.receiver, sockets.group, joined_);
    }
    const int in = join_group(sockets.receiver, sockets.group, index);
    joined_ = in == 0 ? index : 0;
    return out != 0 ? out : in;
}

void InterfaceWatch::listen() {
    FileDescriptor socket(
        ::socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE));
    if (!socket.valid()) {
        return;
    }
    sockaddr_nl address{};
    address.nl_family = AF_NETLINK;
    address.nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as sockets have it
    const auto* where = reinterpret_cast<const sockaddr*>(&address);
    if (::bind(socket.get(), where, sizeof address) == 0) {
        announcements_ = std::move(socket);
    }
}

bool InterfaceWatch::changed() {
    if (!announcements_.valid()) {
        return true;
    }
    bool any = std::exchange(look_again_, false);
    std::array<std::byte, 8192> ignored{};
    // More than this in one period is a storm: the rest is read in the next one.
    for (int reads = 0; reads < 64; ++reads) {
        if (::recv(announcements_.get(), ignored.data(), ignored.size(), 0) < 0) {
            return any || errno == ENOBUFS;  // ENOBUFS: announcements were lost
        }
        any = true;
    }
    return any;
}

}  // namespace totem::net
