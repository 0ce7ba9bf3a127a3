// The packets of knet's protocol version 1, as values and as plain bytes.
// docs/internals/knet.md has the layouts. Decoding trusts nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <variant>

#include "totem/core/frame.h"
#include "totem/core/types.h"

namespace totem::knet {

inline constexpr std::size_t kDataHeadBytes = 14;
inline constexpr std::size_t kProbeHeadBytes = 9;
inline constexpr std::size_t kPingBytes = 26;

// One fragment of a frame. The payload follows the header.
struct Data {
    std::uint16_t number = 0;      // of the frame; all fragments and copies share it
    std::uint8_t compression = 0;  // the model that compressed the whole frame; 0: none
    bool broadcast = false;
    std::uint8_t count = 1;  // of fragments
    std::uint8_t index = 1;  // from 1 to `count`
    std::uint8_t channel = 0;
};

// A ping, or the pong that echoes it.
struct Ping {
    bool answer = false;
    LinkId link{};
    std::array<std::byte, 16> stamp{};  // libknet only echoes it
    std::uint16_t number = 0;           // of that node's last frame; 0: it has just started
    bool timed = true;                  // false: sent because the numbers have moved on
};

// An MTU probe, which is padded to its size, or the short reply.
struct Probe {
    bool answer = false;
    LinkId link{};
    std::uint16_t mtu = 0;  // only the node that probes interprets it
};

struct Header {
    NodeId sender = kNoNode;
    std::variant<Data, Ping, Probe> content;
};

// A plain packet, in two parts.
struct Packet {
    std::array<std::byte, kPingBytes> head{};
    std::size_t head_size = 0;
    FrameRef body;

    [[nodiscard]] std::span<const std::byte> header() const noexcept {
        return std::span(head).first(head_size);
    }
    [[nodiscard]] std::size_t size() const noexcept { return head_size + body.size(); }
};

// Nothing for another version, an unknown type, a short packet or an impossible fragment.
[[nodiscard]] std::optional<Header> decode(std::span<const std::byte> packet);
[[nodiscard]] Packet encode(const Header& header, FrameRef body = {});

}  // namespace totem::knet
