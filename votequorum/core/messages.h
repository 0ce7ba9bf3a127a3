// The messages of votequorum on the ring: bytes to values and back.
//
// Source: wire.md 6.3. Offsets there count from the 16-byte service header, which is received with
// the message but written by the stack.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "totem/core/result.h"
#include "totem/core/types.h"

namespace votequorum {

enum class Function : std::uint16_t {
    kNodeinfo = 0,
    kReconfigure = 1,
    kDeviceRegister = 2,
    kDeviceReconfigure = 3,
    kDeviceExtraInfo = 4,  // from corosync 3.2
};

// Flags of a nodeinfo.
inline constexpr std::uint32_t kFlagQuorate = 1;
inline constexpr std::uint32_t kFlagLeaving = 2;
inline constexpr std::uint32_t kFlagWaitingForAll = 4;
inline constexpr std::uint32_t kFlagFirst = 8;
// Ours: the node has just started, and a non-member may still hold a grant of its earlier run.
inline constexpr std::uint32_t kFlagBound = 1U << 16U;
// What the sender's quorum device says.
inline constexpr std::uint32_t kFlagDeviceRegistered = 16;
inline constexpr std::uint32_t kFlagDeviceAlive = 32;
inline constexpr std::uint32_t kFlagDeviceVotes = 64;
inline constexpr std::uint32_t kFlagDeviceMasterWins = 128;
inline constexpr std::uint32_t kDeviceFlags =
    kFlagDeviceRegistered | kFlagDeviceAlive | kFlagDeviceVotes | kFlagDeviceMasterWins;

// What a node says of itself, or, with node kDeviceRecord, of the quorum device's votes.
inline constexpr totem::NodeId kDeviceRecord{0};
struct Nodeinfo {
    totem::NodeId node = totem::kNoNode;
    std::uint32_t votes = 0;
    std::uint32_t expected_votes = 0;
    std::uint32_t flags = 0;
};

struct Reconfigure {
    enum class Parameter : std::uint8_t {
        kExpectedVotes = 1,
        kNodeVotes = 2,
        kCancelWaitForAll = 3,
    };
    totem::NodeId node = totem::kNoNode;
    std::uint32_t value = 0;
    Parameter parameter{};
};

// A client of the sender speaks, or speaks no more, for the quorum device of this name.
struct DeviceRegistration {
    enum class Operation : std::uint32_t { kUnregister = 0, kRegister = 1 };
    Operation operation{};
    std::string name;
};

struct DeviceRename {
    std::string from;
    std::string to;
};

// Room for a device's name, its terminating NUL included.
inline constexpr std::size_t kDeviceNameBytes = 255;
// The name in a field of kDeviceNameBytes; nothing: no NUL ends it.
[[nodiscard]] std::optional<std::string> read_device_name(std::span<const std::byte> field);

// The bytes behind the service header.
inline constexpr std::size_t kBodyBytes = 16;
using Body = std::array<std::byte, kBodyBytes>;
using DeviceRegistrationBody = std::array<std::byte, 264>;
using DeviceRenameBody = std::array<std::byte, 512>;
[[nodiscard]] Body encode(const Nodeinfo& message);
[[nodiscard]] Body encode(const Reconfigure& message);
// Names must be shorter than kDeviceNameBytes (checked).
[[nodiscard]] DeviceRegistrationBody encode(const DeviceRegistration& message);
[[nodiscard]] DeviceRenameBody encode(const DeviceRename& message);

// The whole message, header included; the error is what was wrong with it.
[[nodiscard]] totem::Result<Nodeinfo, std::string_view> decode_nodeinfo(
    std::span<const std::byte> message);
[[nodiscard]] totem::Result<Reconfigure, std::string_view> decode_reconfigure(
    std::span<const std::byte> message);
[[nodiscard]] totem::Result<DeviceRegistration, std::string_view> decode_device_registration(
    std::span<const std::byte> message);
[[nodiscard]] totem::Result<DeviceRename, std::string_view> decode_device_rename(
    std::span<const std::byte> message);
// Bytes about the sender's quorum device, which only corosync's own clients can ask for.
[[nodiscard]] bool is_device_extra_info(std::span<const std::byte> message);

}  // namespace votequorum
