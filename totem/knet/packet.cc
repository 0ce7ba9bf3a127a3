#include "totem/knet/packet.h"

#include <utility>

#include "totem/core/byte_io.h"

namespace totem::knet {

namespace {

constexpr std::uint8_t kVersion = 1;
constexpr std::size_t kCommonBytes = 6;

constexpr std::uint8_t kData = 0x00;
constexpr std::uint8_t kPing = 0x81;
constexpr std::uint8_t kPong = 0x82;
constexpr std::uint8_t kProbe = 0x83;
constexpr std::uint8_t kProbeReply = 0x84;

// ByteReader and ByteWriter are little-endian. Node ids and frame numbers are big-endian.
std::uint16_t swapped(std::uint16_t value) {
    return static_cast<std::uint16_t>((value << 8U) | (value >> 8U));
}

Data read_data(ByteReader& in) {
    Data data;
    data.number = swapped(in.u16());
    data.compression = in.u8();
    in.skip(1);
    data.broadcast = in.u8() != 0;
    data.count = in.u8();
    const std::uint8_t index = in.u8();
    data.index = data.count == 1 ? 1 : index;  // libknet does not set it in a whole frame
    data.channel = in.u8();
    return data;
}

Ping read_ping(ByteReader& in, bool answer) {
    Ping ping{.answer = answer, .link = LinkId{in.u8()}};
    for (std::byte& byte : ping.stamp) {
        byte = std::byte{in.u8()};
    }
    ping.number = swapped(in.u16());
    ping.timed = in.u8() != 0;
    return ping;
}

struct HeaderWriter {
    ByteWriter& out;
    NodeId sender;

    void begin(std::uint8_t type) const {
        out.u8(kVersion);
        out.u8(type);
        out.u16(swapped(static_cast<std::uint16_t>(raw(sender))));
        out.u16(0);
    }
    void operator()(const Data& data) const {
        begin(kData);
        out.u16(swapped(data.number));
        out.u8(data.compression);
        out.u8(0);
        out.u8(data.broadcast ? 1 : 0);
        out.u8(data.count);
        out.u8(data.count == 1 ? 0 : data.index);
        out.u8(data.channel);
    }
    void operator()(const Ping& ping) const {
        begin(ping.answer ? kPong : kPing);
        out.u8(static_cast<std::uint8_t>(ping.link));
        for (const std::byte byte : ping.stamp) {
            out.u8(std::to_integer<std::uint8_t>(byte));
        }
        out.u16(swapped(ping.number));
        out.u8(ping.timed ? 1 : 0);
    }
    void operator()(const Probe& probe) const {
        begin(probe.answer ? kProbeReply : kProbe);
        out.u8(static_cast<std::uint8_t>(probe.link));
        out.u16(probe.mtu);
    }
};

}  // namespace

std::optional<Header> decode(std::span<const std::byte> packet) {
    ByteReader in(packet);
    if (packet.size() < kCommonBytes || in.u8() != kVersion) {
        return std::nullopt;
    }
    const std::uint8_t type = in.u8();
    const NodeId sender{swapped(in.u16())};
    in.skip(2);  // libknet 2 announces its highest version here
    if (type == kData && packet.size() > kDataHeadBytes) {
        const Data data = read_data(in);
        const bool possible = data.index >= 1 && data.index <= data.count;
        return possible ? std::optional(Header{sender, data}) : std::nullopt;
    }
    if ((type == kPing || type == kPong) && packet.size() >= kPingBytes) {
        return Header{sender, read_ping(in, type == kPong)};
    }
    if ((type == kProbe || type == kProbeReply) && packet.size() >= kProbeHeadBytes) {
        return Header{sender, Probe{type == kProbeReply, LinkId{in.u8()}, in.u16()}};
    }
    return std::nullopt;
}

Packet encode(const Header& header, FrameRef body) {
    Packet packet;
    ByteWriter out(packet.head);
    std::visit(HeaderWriter{out, header.sender}, header.content);
    packet.head_size = packet.head.size() - out.left();
    packet.body = std::move(body);
    return packet;
}

}  // namespace totem::knet
