// Inbound: joins the fragments that one peer sends, and drops the copies of its frames.
//
// Frame numbers have 16 bits, so they repeat. When in doubt, a copy passes, since the ring drops
// it, and a partial frame is abandoned, since the ring retransmits it.
#pragma once

#include <array>
#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "totem/core/frame.h"
#include "totem/knet/packet.h"

namespace totem::knet {

class Inbound {
  public:
    // Each holds at most one whole frame and one fragment, which bounds a peer's memory.
    static constexpr std::size_t kPartialsMax = 16;
    static constexpr std::size_t kWindow = 4096;  // of frame numbers
    // After such a silence, the peer may have restarted or used all its numbers.
    static constexpr std::chrono::seconds kForgetAfter{1};

    // The frame, if this packet completes it for the first time. Otherwise an empty one.
    [[nodiscard]] FrameRef add(Instant now, LinkId link, const Data& data, FrameRef payload,
                               FramePool& pool);
    // The peer has used the numbers up to this one, perhaps for other nodes.
    void advance(LinkId link, std::uint16_t number);
    void forget();

  private:
    // Fragments are joined only within one link, which keeps their order. A slow link could
    // otherwise add a fragment to a later frame with the same number.
    struct Partial {
        LinkId link{};
        Data of;
        std::uint64_t used = 0;  // orders the slots by their last use; 0: the slot is free
        std::bitset<256> have;
        std::size_t piece = 0;  // the size of all fragments but the last; 0: none has come
        FrameRef frame;
        FrameRef last;
    };

    [[nodiscard]] Partial& partial_for(LinkId link, const Data& data);
    // False: the fragment does not fit the others, or the frame would be too large.
    [[nodiscard]] static bool store(Partial& partial, std::uint8_t index, FrameRef payload,
                                    FramePool& pool);
    [[nodiscard]] static FrameRef finish(Partial partial);

    std::bitset<kWindow> delivered_;  // by number modulo kWindow
    std::uint16_t newest_ = 0;
    Instant heard_at_{};
    std::array<Partial, kPartialsMax> partials_{};
    std::uint64_t uses_ = 0;
};

}  // namespace totem::knet
