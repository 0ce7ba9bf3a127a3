// Cuts a ring frame into pieces for a path with a small MTU, and joins the pieces again.
//
// A lost piece loses the frame, and the ring retransmits it like any other. Only the pieces of
// resend() add up over several retransmissions.
#pragma once

#include <array>
#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "totem/core/codec.h"
#include "totem/core/effects.h"
#include "totem/link/frames.h"

namespace totem::link {

// That are incomplete at a time: more than a token can request.
inline constexpr std::size_t kFramesInPiecesMax = 32;

class Fragmenter {
  public:
    // `first_id` should differ between incarnations. `pool` must outlive the fragmenter.
    Fragmenter(NodeId self, std::uint32_t first_id, FramePool& pool)
        : self_(self), next_id_(first_id), pool_(&pool) {}

    // Appends `datagram` to `out`: whole if it has at most `limit` bytes, or else in pieces.
    void send(const Datagram& datagram, std::size_t limit, std::vector<Datagram>& out);
    // The same for the retransmission of a frame that the transport would fragment by itself. A
    // queue that is shorter than the frame drops its end each time. So each retransmission has the
    // same id, and starts with another piece.
    void resend(const Datagram& datagram, const DataHeader& header, std::size_t limit,
                std::vector<Datagram>& out);

  private:
    struct Resent {
        RingId ring{};
        Seq seq;
        std::uint32_t id = 0;
        std::uint32_t times = 0;  // 0: the slot is free
    };

    void cut(const Datagram& datagram, std::size_t limit, std::uint32_t id,
             std::vector<Datagram>& out);

    NodeId self_;
    std::uint32_t next_id_;
    FramePool* pool_;
    std::array<Resent, kFramesInPiecesMax> resent_{};  // the oldest gives way
    std::size_t next_resent_ = 0;
};

class Reassembler {
  public:
    static constexpr std::chrono::milliseconds kForgetAfter{3500};

    // `pool` must outlive the reassembler.
    explicit Reassembler(FramePool& pool) : pool_(&pool) {}

    // Returns the frame when this was its last missing piece, and an empty one otherwise.
    [[nodiscard]] FrameRef add(Instant now, const Fragment& fragment, Bytes piece);
    // Drops the incomplete frames if no piece has come for kForgetAfter. So does add().
    void expire(Instant now);

  private:
    struct Slot {
        Fragment of;
        FrameRef frame;  // empty: the slot is free
        std::bitset<256> have;
        std::size_t missing = 0;  // bytes
    };

    FramePool* pool_;
    std::array<Slot, kFramesInPiecesMax> slots_{};  // the oldest gives way
    std::size_t next_slot_ = 0;
    std::optional<Instant> last_piece_;  // absent: all slots are free
};

}  // namespace totem::link
