#include "totem/net/send_queue.h"

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <utility>

#include "totem/core/copy_bytes.h"

namespace totem::net {

namespace {

// The kernel takes at most UIO_MAXIOV messages per call.
constexpr std::size_t kMessagesPerCall = 1024;
constexpr std::uint32_t kDatagramsPerCheck = 256;

// Counts a datagram for a diverted destination, which may return it to the shared socket.
void count_diverted(Destination& to) {
    if (to.diverted == 0 || --to.diverted != 0) {
        return;
    }
    int unsent = 0;
    if (::ioctl(to.own_socket.get(), SIOCOUTQ, &unsent) != 0 || unsent != 0) {
        to.diverted = kDatagramsPerCheck;
    }
}

}  // namespace

void SendQueue::add(std::span<const std::byte> head, FrameRef body,
                    std::span<Destination> targets) {
    const std::size_t before = targets_.size();
    for (Destination& to : targets) {
        if (to.address.size != 0) {
            count_diverted(to);
            targets_.push_back({static_cast<std::uint32_t>(items_.size()), &to});
        }
    }
    if (targets_.size() == before) {
        return;
    }
    Item& item = items_.emplace_back();
    copy_bytes(head, item.head);
    item.head_size = head.size();
    item.body = std::move(body);
}

// The hastened destination, then those on the shared socket, then the diverted ones, one by one.
void SendQueue::order() {
    ordered_.clear();
    const auto take = [this](auto wanted) {
        std::ranges::copy_if(targets_, std::back_inserter(ordered_), wanted, &Target::to);
    };
    take([this](const Destination* to) { return to == first_; });
    take([this](const Destination* to) { return to != first_ && to->diverted == 0; });
    const std::ptrdiff_t undiverted = std::ssize(ordered_);
    take([this](const Destination* to) { return to != first_ && to->diverted != 0; });
    std::sort(ordered_.begin() + undiverted, ordered_.end(), [](const Target& a, const Target& b) {
        return a.to != b.to ? std::less<>()(a.to, b.to) : a.item < b.item;
    });
}

void SendQueue::build() {
    vectors_.resize(items_.size());
    for (std::size_t i = 0; i < items_.size(); ++i) {
        Item& item = items_[i];
        const std::span<const std::byte> body = item.body.bytes();
        // The kernel only reads; iovec has no const form.
        vectors_[i][0] = {item.head.data(), item.head_size};
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast)
        vectors_[i][1] = {const_cast<std::byte*>(body.data()), body.size()};
    }
    headers_.clear();
    for (const Target& target : ordered_) {
        append_header(target);
    }
}

void SendQueue::append_header(const Target& target) {
    msghdr& header = headers_.emplace_back().msg_hdr;
    header = {};
    header.msg_name = &target.to->address.storage;
    header.msg_namelen = target.to->address.size;
    header.msg_iov = vectors_[target.item].data();
    header.msg_iovlen = vectors_[target.item][1].iov_len == 0 ? 1 : 2;
}

bool SendQueue::divert(Destination& destination) {
    if (!destination.own_socket.valid()) {
        destination.own_socket = open_socket_();
    }
    destination.diverted = destination.own_socket.valid() ? kDatagramsPerCheck : 0;
    return destination.diverted != 0;
}

void SendQueue::deliver(int shared, Outcome& outcome) {
    const auto socket_of = [&](std::size_t i) {
        const Destination& to = *ordered_[i].to;
        return to.diverted != 0 ? to.own_socket.get() : shared;
    };
    std::size_t next = 0;
    while (next < headers_.size()) {
        const int fd = socket_of(next);
        const std::size_t most = std::min(headers_.size() - next, kMessagesPerCall);
        unsigned count = 1;
        while (count < most && socket_of(next + count) == fd) {
            ++count;
        }
        const int sent = ::sendmmsg(fd, headers_.data() + next, count, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent > 0) {
            outcome.sent += static_cast<std::uint64_t>(sent);
            next += static_cast<std::size_t>(sent);
            continue;
        }
        const int error = errno;
        if (error == EAGAIN && fd == shared && divert(*ordered_[next].to)) {
            continue;
        }
        if (error == EAGAIN || error == ENOBUFS) {
            ++outcome.full;
        } else {
            ++outcome.failed;
            outcome.last_error = error;
        }
        ++next;  // this one is lost, as on the network
    }
}

SendQueue::Outcome SendQueue::send(int fd) {
    Outcome outcome;
    order();
    build();
    deliver(fd, outcome);
    clear();
    return outcome;
}

void SendQueue::clear() {
    items_.clear();
    targets_.clear();
    first_ = nullptr;
}

}  // namespace totem::net
