#include "totem/link/rider_codec.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <functional>
#include <utility>

#include "totem/core/byte_io.h"
#include "totem/core/check.h"
#include "totem/core/copy_bytes.h"

namespace totem::link {

namespace {

constexpr std::uint32_t kMark = 0x00015251;  // "QR", version 1, no flags
constexpr std::size_t kTokenBytes = 57;
constexpr std::size_t kRequestBytes = 16;
constexpr std::size_t kGroupBytes = 8;

// A frame and zeros up to the end of its last group.
using Padded = std::array<std::byte, kRiderBytesMax>;
static_assert(kRiderBytesMax % kGroupBytes == 0 && kRiderBytesMax / kGroupBytes <= UINT8_MAX);

// Turns what all headers of `ring` have in common into zeros, and back.
void flip_header(const RingId& ring, Padded& frame) {
    std::array<std::byte, kDataHeaderBytes> blank{};
    encode_data_header({.seq = {}, .ring = ring}, blank);
    std::ranges::transform(blank, frame, frame.begin(), std::bit_xor<>());
}

// For each group. Bit i: its byte i travels.
using Tags = std::array<std::uint8_t, kRiderBytesMax / kGroupBytes>;

Tags tags_of(Bytes frame, const HeaderBytes& headers) {
    Tags tags{};
    for (std::size_t at = 0; at < frame.size(); ++at) {
        const bool header = at < kDataHeaderBytes || headers[at - kDataHeaderBytes];
        const unsigned travels = !header || frame[at] != std::byte{0} ? 1 : 0;
        tags[at / kGroupBytes] |= static_cast<std::uint8_t>(travels << (at % kGroupBytes));
    }
    return tags;
}

// Empty if the bytes are no rider.
FrameRef unpack(FramePool& pool, const RingId& ring, ByteReader& in) {
    const std::size_t size = in.left() >= sizeof(std::uint16_t) ? in.u16() : 0;
    if (size < kDataHeaderBytes || size > kRiderBytesMax) {
        return {};
    }
    Padded frame{};
    for (std::size_t at = 0; at < size; at += kGroupBytes) {
        const unsigned tag = in.left() != 0 ? in.u8() : 0;
        if (std::cmp_less(in.left(), std::max(std::popcount(tag), 1))) {
            return {};
        }
        at += tag == 0 ? kGroupBytes * in.u8() : 0;
        for (unsigned bits = tag; bits != 0; bits &= bits - 1) {
            frame[at + static_cast<std::size_t>(std::countr_zero(bits))] = std::byte{in.u8()};
        }
    }
    flip_header(ring, frame);
    return pool.copy(std::span(frame).first(size));
}

}  // namespace

Rider make_rider(FramePool& pool, const DataHeader& header, FrameRef frame,
                 FindHeaders find_headers) {
    const std::size_t size = frame.size();
    TOTEM_CHECK(size <= kRiderBytesMax);
    Padded padded{};
    copy_bytes(frame.bytes(), padded);
    flip_header(header.ring, padded);
    const Tags tags =
        tags_of(Bytes(padded).first(size), find_headers(frame.bytes().subspan(kDataHeaderBytes)));
    std::array<std::byte, 2 * kRiderBytesMax> packed{};
    std::size_t used = sizeof(std::uint16_t);
    ByteWriter(packed).u16(static_cast<std::uint16_t>(size));
    for (std::size_t at = 0; at < size; at += kGroupBytes) {
        const std::uint8_t tag = tags[at / kGroupBytes];
        packed[used++] = std::byte{tag};
        for (unsigned bits = tag; bits != 0; bits &= bits - 1) {
            packed[used++] = padded[at + static_cast<std::size_t>(std::countr_zero(bits))];
        }
        std::uint8_t more = 0;
        for (; tag == 0 && at + kGroupBytes < size && tags[at / kGroupBytes + 1] == 0; ++more) {
            at += kGroupBytes;
        }
        if (tag == 0) {
            packed[used++] = std::byte{more};
        }
    }
    return {header, std::move(frame), pool.copy(std::span(packed).first(used))};
}

std::size_t bare_size(const OrfToken& token) {
    return kTokenBytes + kRequestBytes * token.rtr.size();
}

FrameRef encode_riders(FramePool& pool, Bytes token, std::span<const Rider> riders) {
    std::size_t size = token.size() + kRidersMarkBytes;
    for (const Rider& rider : riders) {
        size += rider.packed.size();
    }
    FrameRef frame = pool.allocate(size);
    std::span<std::byte> rest = copy_bytes(token, frame.writable());
    ByteWriter(rest).u32(kMark);
    rest = rest.subspan(kRidersMarkBytes);
    for (const Rider& rider : riders) {
        rest = copy_bytes(rider.packed.bytes(), rest);
    }
    return frame;
}

void decode_riders(FramePool& pool, const FrameRef& frame, const OrfToken& token,
                   std::vector<Rider>& riders) {
    riders.clear();
    ByteReader in(frame.bytes().subspan(bare_size(token)));
    if (in.left() < kRidersMarkBytes || in.u32() != kMark) {
        return;
    }
    while (in.left() != 0) {
        const std::size_t left = in.left();
        FrameRef whole = unpack(pool, token.ring, in);
        const auto header = decode_data_header(whole.bytes());
        if (!header || !(header->ring == token.ring) || header->encapsulated ||
            token.seq < header->seq || riders.size() == kRidersMax) {
            riders.clear();
            return;
        }
        riders.push_back(
            {*header, std::move(whole), frame.slice(frame.size() - left, left - in.left())});
    }
}

}  // namespace totem::link
