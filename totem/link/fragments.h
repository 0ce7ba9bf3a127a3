// Cuts a ring frame into pieces for a path with a small MTU, and joins the pieces again.
//
// A lost piece loses the frame, and the ring retransmits it like any other.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "totem/core/effects.h"
#include "totem/link/frames.h"

namespace totem::link {

class Fragmenter {
  public:
    // `first_id` should differ between incarnations. `pool` must outlive the fragmenter.
    Fragmenter(NodeId self, std::uint32_t first_id, FramePool& pool)
        : self_(self), next_id_(first_id), pool_(&pool) {}

    // Appends `datagram` to `out`: whole if it has at most `limit` bytes, or else in pieces.
    void send(const Datagram& datagram, std::size_t limit, std::vector<Datagram>& out);

  private:
    NodeId self_;
    std::uint32_t next_id_;
    FramePool* pool_;
};

class Reassembler {
  public:
    // `pool` must outlive the reassembler.
    explicit Reassembler(FramePool& pool) : pool_(&pool) {}

    // Returns the frame when this was its last missing piece, and an empty one otherwise.
    [[nodiscard]] FrameRef add(const Fragment& fragment, Bytes piece);

  private:
    // Pieces are sent back to back, so few frames are incomplete at a time. The oldest gives way.
    static constexpr std::size_t kSlots = 32;

    struct Slot {
        Fragment of;
        FrameRef frame;  // empty: the slot is free
        std::bitset<256> have;
        std::size_t missing = 0;  // bytes
    };

    FramePool* pool_;
    std::array<Slot, kSlots> slots_{};
    std::size_t next_slot_ = 0;
};

}  // namespace totem::link
