// Datagrams on their way out: collected during a step, handed to the kernel with one system call.
//
// Destinations share one socket. The kernel charges a datagram to its socket until it has left, and
// holds datagrams for a host that is off for seconds, so a few such hosts can fill that socket. A
// destination that finds it full is diverted to a socket of its own, and returns once that one is
// found empty. Absent hosts thus end up on their own sockets, and the others on the shared one.
//
// Nothing else is retried: a datagram that the kernel refuses is counted and the next one is tried,
// so a full socket or a lost interface costs a bounded number of calls.
//
// Source: sendmmsg(2); architecture.md section 1 (scatter-gather of header and frame).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <sys/socket.h>
#include <sys/uio.h>
#include <utility>
#include <vector>

#include "totem/core/effects.h"
#include "totem/core/frame.h"
#include "totem/net/udp_socket.h"

namespace totem::net {

struct Destination {
    SocketAddress address;       // of size 0: not known, and skipped
    FileDescriptor own_socket;   // opened when first needed, then kept
    std::uint32_t diverted = 0;  // datagrams until own_socket is checked; 0: on the shared socket
};

class SendQueue {
  public:
    // Opens a destination's own socket; an invalid one when it cannot.
    using OpenSocket = std::function<FileDescriptor()>;
    explicit SendQueue(OpenSocket open_socket) : open_socket_(std::move(open_socket)) {}

    struct Outcome {
        std::uint64_t sent = 0;
        std::uint64_t full = 0;    // EAGAIN, ENOBUFS
        std::uint64_t failed = 0;  // anything else
        int last_error = 0;        // errno of the last `failed`
    };

    // Queues `head` then `body` to one destination, or to each of `targets`. The bytes of `head`
    // are copied, the frame is shared, the destinations must stay valid until send().
    void add(std::span<const std::byte> head, FrameRef body, std::span<Destination> targets);

    // What goes to this destination leaves before the rest; to each destination the order stays.
    void hasten(const Destination& destination) { first_ = &destination; }

    [[nodiscard]] bool empty() const noexcept { return targets_.empty(); }
    // Sends all and forgets them. `fd` is the shared socket.
    [[nodiscard]] Outcome send(int fd);
    void clear();

  private:
    struct Item {
        std::array<std::byte, sizeof(Datagram::head)> head{};
        std::size_t head_size = 0;
        FrameRef body;
    };
    struct Target {
        std::uint32_t item = 0;
        Destination* to = nullptr;
    };

    void order();
    void build();
    void append_header(const Target& target);
    [[nodiscard]] bool divert(Destination& destination);
    void deliver(int shared, Outcome& outcome);

    OpenSocket open_socket_;
    std::vector<Item> items_;
    std::vector<Target> targets_;
    const Destination* first_ = nullptr;
    // Reused between flushes; as many as items_ and targets_.
    std::vector<std::array<iovec, 2>> vectors_;
    std::vector<Target> ordered_;
    std::vector<mmsghdr> headers_;  // parallel to ordered_
};

}  // namespace totem::net
