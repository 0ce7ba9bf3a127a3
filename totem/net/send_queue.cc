#include "totem/net/send_queue.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iterator>
#include <linux/sockios.h>
#include <netinet/udp.h>
#include <sys/ioctl.h>
#include <utility>

#include "totem/core/copy_bytes.h"

namespace totem::net {

namespace {

// The kernel takes at most UIO_MAXIOV messages per call.
constexpr std::size_t kMessagesPerCall = 1024;
constexpr std::uint32_t kDatagramsPerCheck = 256;
// What every kernel that segments takes as one run: UDP_MAX_SEGMENTS, and the longest IPv4 payload.
constexpr std::uint32_t kRunDatagramsMax = 64;
constexpr std::size_t kRunBytesMax = 65507;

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

// Makes the kernel cut what `header` sends into datagrams of `size` bytes.
void set_segment_size(msghdr& header, std::span<std::byte> control, std::size_t size) {
    const auto value = static_cast<std::uint16_t>(size);
    header.msg_control = control.data();
    header.msg_controllen = control.size();
    cmsghdr* message = CMSG_FIRSTHDR(&header);
    message->cmsg_level = SOL_UDP;
    message->cmsg_type = UDP_SEGMENT;
    message->cmsg_len = CMSG_LEN(sizeof value);
    std::memcpy(CMSG_DATA(message), &value, sizeof value);
}

}  // namespace

void SendQueue::add(std::span<const std::byte> head, FrameRef body, std::span<Destination> targets,
                    Company company) {
    const std::size_t size = head.size() + body.size();
    bool wanted = false;
    for (Destination& to : targets) {
        if (to.address.size == 0) {
            continue;
        }
        wanted = true;
        count_diverted(to);
        const bool in_run = company != Company::kAlone && to.unsegmented == 0 && size != 0;
        to.unsegmented -= to.unsegmented != 0 ? 1 : 0;
        if (!in_run || !join_run(to, size, company)) {
            to.last = static_cast<std::uint32_t>(targets_.size());
            targets_.push_back({static_cast<std::uint32_t>(items_.size()), 1, &to,
                                in_run && company == Company::kInRun});
        }
    }
    if (!wanted) {
        return;
    }
    Item& item = items_.emplace_back();
    copy_bytes(head, item.head);
    item.head_size = head.size();
    item.body = std::move(body);
}

// Only the very next item joins a run. So a token never overtakes the multicasts queued before it.
bool SendQueue::join_run(Destination& to, std::size_t size, Company company) {
    if (to.last >= targets_.size()) {
        return false;
    }
    Target& run = targets_[to.last];
    if (run.to != &to || !run.open || run.item + run.count != items_.size()) {
        return false;
    }
    const std::size_t segment = items_[run.item].size();
    const bool last = company == Company::kLastInRun;
    if ((last && run.count == 1) || size > segment || run.count * segment + size > kRunBytesMax) {
        return false;
    }
    ++run.count;
    run.open = !last && size == segment && run.count < kRunDatagramsMax;
    return true;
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

void SendQueue::build_vectors() {
    vectors_.clear();
    for (Item& item : items_) {
        const std::span<const std::byte> body = item.body.bytes();
        vectors_.push_back({item.head.data(), item.head_size});
        // The kernel only reads; iovec has no const form.
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast)
        vectors_.push_back({const_cast<std::byte*>(body.data()), body.size()});
    }
    controls_.resize(items_.size());
}

void SendQueue::build_headers(std::size_t from) {
    headers_.resize(from);
    for (const Target& target : std::span(ordered_).subspan(from)) {
        msghdr& header = headers_.emplace_back().msg_hdr;
        header.msg_name = &target.to->address.storage;
        header.msg_namelen = target.to->address.size;
        header.msg_iov = &vectors_[std::size_t{2} * target.item];
        header.msg_iovlen = std::size_t{2} * target.count;
        if (target.count > 1) {
            set_segment_size(header, controls_[target.item].bytes, items_[target.item].size());
        }
    }
}

// Runs are refused with EINVAL or EMSGSIZE where a datagram exceeds the path's MTU and needs IP
// fragments, and with EIO by IPsec and by devices without checksum offload.
void SendQueue::split_run(std::size_t at, int error) {
    const Target run = ordered_[at];
    ordered_.insert(ordered_.begin() + static_cast<std::ptrdiff_t>(at), run.count - 1, run);
    for (std::uint32_t i = 0; i < run.count; ++i) {
        ordered_[at + i] = {run.item + i, 1, run.to, false, i == 0 ? error : 0};
    }
    build_headers(at);
}

// A run counts as refused only when its first datagram leaves alone: else the error was the path's.
void SendQueue::count_sent(std::span<const Target> sent, Outcome& outcome) {
    for (const Target& target : sent) {
        outcome.sent += target.count;
        outcome.segmented += target.count > 1 ? target.count : 0;
        if (target.refusal != 0) {
            target.to->unsegmented = kDatagramsAfterRefusal;
            ++outcome.runs_refused;
            outcome.last_refusal = target.refusal;
        }
    }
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
            count_sent(std::span(ordered_).subspan(next, static_cast<std::size_t>(sent)), outcome);
            next += static_cast<std::size_t>(sent);
            continue;
        }
        const int error = errno;
        if (error == EAGAIN && fd == shared && divert(*ordered_[next].to)) {
            continue;
        }
        if (error == EAGAIN || error == ENOBUFS) {
            outcome.full += ordered_[next].count;
        } else if (ordered_[next].count > 1) {
            split_run(next, error);
            continue;
        } else {
            ++outcome.failed;
            outcome.last_error = error;
        }
        ordered_[next].to->unsent += ordered_[next].count;
        ++next;  // this one is lost, as on the network
    }
}

SendQueue::Outcome SendQueue::send(int fd) {
    Outcome outcome;
    order();
    build_vectors();
    build_headers(0);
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
