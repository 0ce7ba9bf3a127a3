// Several events of cpg as one, so that a rotation's messages cost a client one wakeup. A client
// asks for it with a flag of its join, which corosync ignores.
//
// A batch is a header, then whole events without padding. See docs/reference/ipc.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "totem/client/fields.h"
#include "totem/core/byte_io.h"

namespace totem::ipc::batch {

inline constexpr std::uint32_t kEvent = 64;
inline constexpr std::size_t kHeaderBytes = 24;
inline constexpr std::size_t kSizeAt = 8;  // in every header

inline constexpr std::size_t kJoinBytes = 168;
inline constexpr std::size_t kFlagAt = 161;  // 0x100 of the flags
inline constexpr std::byte kFlag{1};

[[nodiscard]] inline bool is_join(std::span<const std::byte> request) {
    return request.size() == kJoinBytes && client::u32_field(request, 0) == 0;
}

[[nodiscard]] inline bool is_asked_for(std::span<const std::byte> request) {
    return is_join(request) && (request[kFlagAt] & kFlag) != std::byte{0};
}

// `size` includes the header.
[[nodiscard]] inline std::array<std::byte, kHeaderBytes> header(std::size_t size) {
    std::array<std::byte, kHeaderBytes> bytes{};
    ByteWriter out(bytes);
    out.u64(kEvent);
    out.u64(size);
    out.u64(1);  // no error
    return bytes;
}

// Removes the first event from `events`. If its size is impossible, it is all that is left.
[[nodiscard]] inline std::span<const std::byte> take_first(std::span<const std::byte>& events) {
    const std::size_t said = events.size() >= kHeaderBytes ? client::u32_field(events, kSizeAt) : 0;
    const auto first = said >= kHeaderBytes && said <= events.size() ? events.first(said) : events;
    events = events.subspan(first.size());
    return first;
}

}  // namespace totem::ipc::batch
