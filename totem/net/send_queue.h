// Datagrams on their way out: collected during a step, handed to the kernel with one system call.
//
// Destinations share one socket. The kernel charges a datagram to its socket until it has left, and
// holds datagrams for a host that is off for seconds, so a few such hosts can fill that socket. A
// destination that finds it full is diverted to a socket of its own, and returns once that one is
// found empty. Absent hosts thus end up on their own sockets, and the others on the shared one.
//
// Datagrams of one size that follow each other to one destination form a run, whose last one may be
// shorter. A run passes the kernel as one buffer (UDP_SEGMENT), and the kernel or the device cuts
// it into the same datagrams again. A run that is refused is sent as single datagrams.
//
// Nothing else is retried: a datagram that the kernel refuses is counted and the next one is tried,
// so a full socket or a lost interface costs a bounded number of calls.
//
// Source: sendmmsg(2), udp(7); architecture.md section 1 (scatter-gather of header and frame).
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
#include "totem/net/link_stats.h"
#include "totem/net/udp_socket.h"

namespace totem::net {

struct Destination {
    SocketAddress address;       // of size 0: not known, and skipped
    FileDescriptor own_socket;   // opened when first needed, then kept
    std::uint32_t diverted = 0;  // datagrams until own_socket is checked; 0: on the shared socket
    std::uint32_t unsegmented = 0;  // after a refused run: datagrams until the next is tried
    std::uint64_t unsent = 0;       // datagrams that the kernel has refused
    std::uint32_t last = 0;         // SendQueue's: where it last queued something for here
};

class SendQueue {
  public:
    // Opens a destination's own socket; an invalid one when it cannot.
    using OpenSocket = std::function<FileDescriptor()>;
    explicit SendQueue(OpenSocket open_socket) : open_socket_(std::move(open_socket)) {}

    using Outcome = SendOutcome;

    // Whether a datagram may be part of a run. Between virtual devices a run stays in one piece,
    // and is lost or passed as a whole, so what measures a path must go alone. kLastInRun only
    // ends a run that has formed without it.
    enum class Company : std::uint8_t { kAlone, kInRun, kLastInRun };
    static constexpr std::uint32_t kDatagramsAfterRefusal = 16384;

    // Queues `head` then `body` to one destination, or to each of `targets`. The bytes of `head`
    // are copied, the frame is shared, the destinations must stay valid until send().
    // kInRun needs a kernel that segments (segmentation_error()).
    void add(std::span<const std::byte> head, FrameRef body, std::span<Destination> targets,
             Company company = Company::kAlone);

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

        [[nodiscard]] std::size_t size() const noexcept { return head_size + body.size(); }
    };
    // One datagram, or a run of `count` items from `item` on.
    struct Target {
        std::uint32_t item = 0;
        std::uint32_t count = 1;
        Destination* to = nullptr;
        bool open = false;  // the next item may join
        int refusal = 0;    // errno of the refused run that began with this datagram
    };
    struct alignas(cmsghdr) Control {
        std::array<std::byte, CMSG_SPACE(sizeof(std::uint16_t))> bytes{};
    };

    [[nodiscard]] bool join_run(Destination& to, std::size_t size, Company company);
    void order();
    void build_vectors();
    void build_headers(std::size_t from);
    void split_run(std::size_t at, int error);
    void count_sent(std::span<const Target> sent, Outcome& outcome);
    [[nodiscard]] bool divert(Destination& destination);
    void deliver(int shared, Outcome& outcome);

    OpenSocket open_socket_;
    std::vector<Item> items_;
    std::vector<Target> targets_;
    const Destination* first_ = nullptr;
    // Reused between flushes; as many as items_ and targets_.
    std::vector<iovec> vectors_;  // head and body of each item
    std::vector<Target> ordered_;
    std::vector<mmsghdr> headers_;   // parallel to ordered_
    std::vector<Control> controls_;  // by item: the segment size of runs that begin with it
};

}  // namespace totem::net
