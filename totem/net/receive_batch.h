// Receives many datagrams with one system call, each straight into a frame of the pool.
//
// An ordinary datagram fits the pool's smallest frame and is never copied. What is longer flows
// over into a buffer of its own slot, and is copied from there: frames of peers with jumbo frames,
// very long commit tokens, and datagrams that the kernel has coalesced (UDP_GRO). Each of those
// gets a frame of its own, so that one which is kept does not keep its neighbours' memory.
//
// A receiver accepts datagrams far larger than a frame. See recvmmsg(2) and udp(7).
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <span>
#include <sys/socket.h>
#include <sys/uio.h>
#include <vector>

#include "totem/core/frame.h"
#include "totem/net/address.h"

namespace totem::net {

class ReceiveBatch {
  public:
    // Slots of one call. Each takes a datagram, or several coalesced ones.
    static constexpr std::size_t kDatagramsMax = 64;

    explicit ReceiveBatch(FramePool& pool);

    // Receives what is readable and fits the slots, and forgets the batch before. Returns how many
    // datagrams there are; 0 also when the call failed with anything but "nothing there", which
    // `error` (errno, else 0) tells.
    [[nodiscard]] std::size_t receive(int fd, int& error);
    // The batch took all slots, so there may be more to read.
    [[nodiscard]] bool full() const noexcept { return full_; }
    // How many datagrams of the batch came coalesced.
    [[nodiscard]] std::size_t coalesced() const noexcept { return coalesced_; }

    // Of datagram i of the batch.
    [[nodiscard]] IpAddress source(std::size_t i) const;
    // Before take().
    [[nodiscard]] std::span<const std::byte> peek(std::size_t i) const;
    // An empty frame: the datagram was empty or too long to be held.
    [[nodiscard]] FrameRef take(std::size_t i);

    // Gives the frames kept for the next batch back to the pool.
    void release();

  private:
    static constexpr std::size_t kFrameBytes = 2048;
    static constexpr std::size_t kSlotBytes = 65536;  // no UDP datagram is longer
    // A flood of coalesced datagrams gets fewer slots, so that a batch stays about this long and
    // timers get their turn.
    static constexpr std::size_t kBatchDatagrams = 256;

    struct alignas(cmsghdr) Control {
        std::array<std::byte, CMSG_SPACE(sizeof(int))> bytes{};
    };
    struct Piece {
        std::size_t slot = 0;
        std::span<const std::byte> bytes;
        bool in_frame = false;  // it is all that the slot's frame holds
    };

    void prepare(std::size_t slot);
    void split(std::size_t slot);
    [[nodiscard]] std::span<std::byte> overflow(std::size_t slot) const;

    FramePool& pool_;
    std::array<FrameRef, kDatagramsMax> frames_;
    std::array<mmsghdr, kDatagramsMax> headers_{};
    std::array<std::array<iovec, 2>, kDatagramsMax> vectors_{};
    std::array<sockaddr_storage, kDatagramsMax> sources_{};
    std::array<Control, kDatagramsMax> controls_{};
    // Not initialised, so that slots that never see a long datagram cost no memory.
    // NOLINTNEXTLINE(cppcoreguidelines-avoid-c-arrays,modernize-avoid-c-arrays)
    std::unique_ptr<std::byte[]> overflow_;
    std::vector<Piece> pieces_;          // the datagrams of the batch
    std::size_t used_ = kDatagramsMax;   // slots to prepare anew
    std::size_t slots_ = kDatagramsMax;  // of the next call
    std::size_t coalesced_ = 0;
    bool full_ = false;
};

}  // namespace totem::net
