// Frames of the ring and of the link layer, decoded and encoded again. With no node to set up, this
// tries many more inputs than the targets ring and link.
#include <algorithm>
#include <array>
#include <iterator>
#include <vector>

#include "tests/fuzz/target.h"
#include "totem/group/packed_headers.h"
#include "totem/link/frames.h"
#include "totem/link/rider_codec.h"

namespace fuzz::codecs {

namespace {

// Some bytes have no meaning, so it is the values that must come back.
template <typename Decode>
void same_values(Decode decode, Bytes frame) {
    if (const auto value = decode(frame)) {
        totem::FramePool pool;
        const auto again = decode(encode(pool, *value).bytes());
        TOTEM_CHECK(again && *again == *value);
    }
}

void decode_ring_frame(Bytes frame) {
    same_values(totem::decode_orf_token, frame);
    same_values(totem::decode_merge_detect, frame);
    same_values(totem::decode_join, frame);
    same_values(totem::decode_commit_token, frame);
    same_values(totem::decode_hold_cancel, frame);
    if (const auto header = totem::decode_data_header(frame)) {
        std::array<std::byte, totem::kDataHeaderBytes> bytes{};
        totem::encode_data_header(*header, bytes);
        const auto again = totem::decode_data_header(bytes);
        TOTEM_CHECK(again && *again == *header);
    }
}

// Trailing bytes and unknown flags are dropped once; from then on the bytes must stay.
template <typename Decode>
void same_bytes(Decode decode, Bytes frame) {
    if (const auto value = decode(frame)) {
        totem::FramePool pool;
        const totem::FrameRef encoded = encode(pool, *value);
        const auto again = decode(encoded.bytes());
        TOTEM_CHECK(again.has_value());
        check_same_bytes(encode(pool, *again).bytes(), encoded.bytes());
    }
}

void decode_link_frame(Bytes frame) {
    same_bytes(totem::link::decode_heartbeat, frame);
    same_bytes(totem::link::decode_beacon, frame);
    same_bytes(totem::link::decode_probe, frame);
    same_bytes(totem::link::decode_lease, frame);
    static_cast<void>(totem::link::decode_envelope(frame));
    static_cast<void>(totem::link::decode_introduction(frame));
    if (const auto fragment = totem::link::decode_fragment(frame)) {
        const std::size_t bytes = frame.size() - totem::link::kFragmentHeaderBytes;
        TOTEM_CHECK(std::size_t{fragment->index} * fragment->piece + bytes <= fragment->total);
    }
}

void decode_loaded_token(Bytes bytes) {
    const auto token = totem::decode_orf_token(bytes);
    if (!token) {
        return;
    }
    totem::FramePool pool;
    std::vector<totem::link::Rider> riders;
    decode_riders(pool, pool.copy(bytes), *token, riders);
    for (const totem::link::Rider& rider : riders) {
        const std::array packed{
            totem::link::make_rider(pool, rider.header, rider.frame, totem::group::packed_headers)};
        std::vector<totem::link::Rider> again;
        const Bytes bare = bytes.first(totem::link::bare_size(*token));
        decode_riders(pool, encode_riders(pool, bare, packed), *token, again);
        TOTEM_CHECK(again.size() == 1);
        check_same_bytes(again.front().frame.bytes(), rider.frame.bytes());
    }
}

Buffer loaded_token() {
    totem::FramePool pool;
    totem::OrfToken token;
    token.from = totem::NodeId{1};
    token.seq = {1};
    const totem::DataHeader header{
        .from = token.from, .system_from = token.from, .seq = token.seq, .ring = token.ring};
    totem::FrameRef data = pool.copy(Buffer(200));
    totem::encode_data_header(header, data.writable().first<totem::kDataHeaderBytes>());
    const std::vector riders(
        2, totem::link::make_rider(pool, header, data, totem::group::packed_headers));
    const totem::FrameRef frame = encode_riders(pool, encode(pool, token).bytes(), riders);
    return {frame.bytes().begin(), frame.bytes().end()};
}

void run(Bytes frame) {
    decode_loaded_token(frame);
    decode_ring_frame(frame);
    decode_link_frame(frame);
}

Buffers seeds() {
    Buffers all{loaded_token()};
    for (const Target& target : {ring_target(), link_target()}) {
        for (const Buffer& seed : target.seeds()) {
            std::ranges::move(split(seed), std::back_inserter(all));
        }
    }
    return all;
}

}  // namespace

}  // namespace fuzz::codecs

fuzz::Target fuzz::codecs_target() { return {"codecs", codecs::run, codecs::seeds}; }
