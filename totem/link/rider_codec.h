// Multicast frames behind a regular token, as bytes. reference/wire-format.md has the layout.
//
// Most of a small message is padding in corosync's headers, so their zero bytes are left out. All
// other bytes travel, zero or not, so that a rider's length tells nothing about their values.
#pragma once

#include <bitset>
#include <cstddef>
#include <span>
#include <vector>

#include "totem/core/codec.h"
#include "totem/core/frame.h"

namespace totem::link {

inline constexpr std::size_t kRiderBytesMax = 1024;  // of the frame
inline constexpr std::size_t kRidersMax = 128;       // on one token
inline constexpr std::size_t kRidersMarkBytes = 4;

// Bit i: byte i of a multicast's data belongs to a header, and not to what a client sends.
using HeaderBytes = std::bitset<kRiderBytesMax>;
using FindHeaders = HeaderBytes (*)(Bytes data);

struct Rider {
    DataHeader header;
    FrameRef frame;   // as the ring made it
    FrameRef packed;  // as it travels
};

// `frame` is a multicast with this header, of at most kRiderBytesMax.
[[nodiscard]] Rider make_rider(FramePool& pool, const DataHeader& header, FrameRef frame,
                               FindHeaders find_headers);
// The size of `token` without riders.
[[nodiscard]] std::size_t bare_size(const OrfToken& token);
[[nodiscard]] FrameRef encode_riders(FramePool& pool, Bytes token, std::span<const Rider> riders);
// Fills `riders` from `frame`, which `token` was decoded from. None if any is malformed.
void decode_riders(FramePool& pool, const FrameRef& frame, const OrfToken& token,
                   std::vector<Rider>& riders);

}  // namespace totem::link
