#include "totem/net/ready_set.h"

#include <array>
#include <sys/syscall.h>
#include <unistd.h>

#include <boost/system/error_code.hpp>

#include "totem/core/check.h"

namespace totem::net {

namespace {

#ifdef SYS_epoll_pwait2
constexpr long kEpollPwait2 = SYS_epoll_pwait2;
#else
constexpr long kEpollPwait2 = 441;  // on all architectures but Alpha and MIPS
#endif

// epoll_pwait2(2), which glibc has only since 2.35.
int wait_in_nanoseconds(int epoll, std::span<epoll_event> events, Duration at_most) {
    const auto ns = std::chrono::duration_cast<std::chrono::nanoseconds>(at_most).count();
    constexpr std::int64_t kSecond = 1'000'000'000;
    const std::array<std::int64_t, 2> limit{ns / kSecond, ns % kSecond};  // the kernel's timespec
    return static_cast<int>(::syscall(kEpollPwait2, epoll, events.data(), events.size(),
                                      limit.data(), nullptr, std::size_t{0}));
}

// Linux has it since 5.11, and filters of containers may refuse what they do not know. A wait that
// fails would look like one that found nothing.
bool can_wait_in_nanoseconds(int epoll) {
    epoll_event event{};
    return wait_in_nanoseconds(epoll, {&event, 1}, Duration::zero()) >= 0;
}

}  // namespace

ReadySet::ReadySet(boost::asio::io_context& io)
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      outer_(io),
      nanoseconds_(can_wait_in_nanoseconds(epoll_.get())) {
    TOTEM_CHECK(epoll_.valid());
    wait_in_io_context();
}

ReadySet::~ReadySet() {
    if (outer_.is_open()) {
        outer_.release();
    }
}

void ReadySet::add(int fd, Readable& readable) {
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.ptr = &readable;
    TOTEM_CHECK(::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0);
}

void ReadySet::remove(int fd) {
    ++removals_;
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
}

int ReadySet::collect(std::span<epoll_event> events, Duration at_most) {
    const int room = static_cast<int>(events.size());
    if (nanoseconds_) {
        return wait_in_nanoseconds(epoll_.get(), events, at_most);
    }
    // Rounded up: who waits for a timer would otherwise come too early again and again.
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(at_most).count();
    return ::epoll_wait(epoll_.get(), events.data(), room, static_cast<int>(ms));
}

// While the loop waits here, the io_context does not know of the set: the kernel would tell it of
// all that happens, at the expense of whoever sends.
bool ReadySet::wait(Duration at_most) {
    alone_ = false;
    if (!waiting_ && outer_.is_open()) {
        outer_.release();
    }
    return take(at_most);
}

void ReadySet::rest() {
    alone_ = false;
    if (!waiting_) {
        wait_in_io_context();
    }
}

bool ReadySet::take(Duration at_most) {
    const int count = collect(events_, at_most);
    ++round_;
    const auto ready = std::span(events_).first(count > 0 ? static_cast<unsigned>(count) : 0);
    using Rank = Readable::Rank;
    for (const Rank rank : {Rank::kFirst, Rank::kAny}) {
        if (!tell(ready, rank)) {
            break;  // the next may be gone; what can still be read comes again
        }
    }
    return count > 0;
}

bool ReadySet::tell(std::span<const epoll_event> ready, Readable::Rank rank) {
    const std::uint64_t removals = removals_;
    const Readable* told = nullptr;
    for (const epoll_event& event : ready) {
        auto* readable = static_cast<Readable*>(event.data.ptr);
        if (readable == told || readable->rank() != rank) {
            continue;
        }
        told = readable;
        readable->on_readable();
        if (removals_ != removals) {
            return false;
        }
    }
    return true;
}

// The set stays registered from one rest to the next, since nesting one epoll in another is slow.
void ReadySet::wait_in_io_context() {
    waiting_ = true;
    if (!outer_.is_open()) {
        outer_.assign(epoll_.get());
    }
    outer_.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                      [this](const boost::system::error_code& error) {
                          if (error) {
                              return;
                          }
                          waiting_ = false;
                          take(Duration::zero());
                          if (alone_) {
                              wait_in_io_context();
                          }
                      });
}

}  // namespace totem::net
