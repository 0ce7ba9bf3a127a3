#include "votequorum/core/messages.h"

#include <algorithm>

#include "totem/core/check.h"
#include "totem/group/struct_io.h"

namespace votequorum {

using totem::NodeId;
using totem::Result;
using totem::group::StructReader;
using totem::group::StructWriter;

namespace {

constexpr std::size_t kMessageBytes = 32;
constexpr std::size_t kHeaderBytes = 16;

void write_device_name(StructWriter& writer, std::size_t at, std::string_view name) {
    TOTEM_CHECK(name.size() < kDeviceNameBytes);
    writer.bytes(at, totem::group::as_byte_span(name));
}

}  // namespace

std::optional<std::string> read_device_name(std::span<const std::byte> field) {
    const auto end = std::ranges::find(field, std::byte{0});
    if (end == field.end()) {
        return std::nullopt;
    }
    return std::string(totem::group::as_text({field.begin(), end}));
}

Body encode(const Nodeinfo& message) {
    Body body{};
    StructWriter writer(body);
    writer.u32(0, raw(message.node));
    writer.u32(4, message.votes);
    writer.u32(8, message.expected_votes);
    writer.u32(12, message.flags);
    return body;
}

Body encode(const Reconfigure& message) {
    Body body{};
    StructWriter writer(body);
    writer.u32(0, raw(message.node));
    writer.u32(4, message.value);
    writer.u8(8, static_cast<std::uint8_t>(message.parameter));
    return body;
}

DeviceRegistrationBody encode(const DeviceRegistration& message) {
    DeviceRegistrationBody body{};
    StructWriter writer(body);
    writer.u32(0, static_cast<std::uint32_t>(message.operation));
    write_device_name(writer, 4, message.name);
    return body;
}

DeviceRenameBody encode(const DeviceRename& message) {
    DeviceRenameBody body{};
    StructWriter writer(body);
    write_device_name(writer, 0, message.from);
    write_device_name(writer, kDeviceNameBytes, message.to);
    return body;
}

Result<Nodeinfo, std::string_view> decode_nodeinfo(std::span<const std::byte> message) {
    if (message.size() != kMessageBytes) {
        return std::unexpected<std::string_view>{"nodeinfo is not of 32 bytes"};
    }
    const StructReader reader(message);
    return Nodeinfo{NodeId{reader.u32(16)}, reader.u32(20), reader.u32(24), reader.u32(28)};
}

Result<Reconfigure, std::string_view> decode_reconfigure(std::span<const std::byte> message) {
    if (message.size() != kMessageBytes) {
        return std::unexpected<std::string_view>{"reconfigure is not of 32 bytes"};
    }
    const StructReader reader(message);
    const std::uint8_t parameter = reader.u8(24);
    if (parameter < 1 || parameter > 3) {
        return std::unexpected<std::string_view>{"reconfigure of an unknown parameter"};
    }
    const Reconfigure value{NodeId{reader.u32(16)}, reader.u32(20),
                            Reconfigure::Parameter{parameter}};
    if (value.parameter == Reconfigure::Parameter::kExpectedVotes && value.value == 0) {
        return std::unexpected<std::string_view>{"reconfigure to no expected votes"};
    }
    return value;
}

Result<DeviceRegistration, std::string_view> decode_device_registration(
    std::span<const std::byte> message) {
    if (message.size() != kHeaderBytes + std::tuple_size_v<DeviceRegistrationBody>) {
        return std::unexpected<std::string_view>{"device registration is not of 280 bytes"};
    }
    const StructReader reader(message);
    const std::uint32_t operation = reader.u32(16);
    auto name = read_device_name(reader.bytes(20, kDeviceNameBytes));
    if (operation > 1 || !name || name->empty()) {
        return std::unexpected<std::string_view>{"device registration without operation or name"};
    }
    return DeviceRegistration{DeviceRegistration::Operation{operation}, *std::move(name)};
}

Result<DeviceRename, std::string_view> decode_device_rename(std::span<const std::byte> message) {
    if (message.size() != kHeaderBytes + std::tuple_size_v<DeviceRenameBody>) {
        return std::unexpected<std::string_view>{"device renaming is not of 528 bytes"};
    }
    const StructReader reader(message);
    auto from = read_device_name(reader.bytes(16, kDeviceNameBytes));
    auto to = read_device_name(reader.bytes(16 + kDeviceNameBytes, kDeviceNameBytes));
    if (!from || !to || to->empty()) {
        return std::unexpected<std::string_view>{"device renaming without names"};
    }
    return DeviceRename{*std::move(from), *std::move(to)};
}

bool is_device_extra_info(std::span<const std::byte> message) {
    constexpr std::size_t kFixedBytes = kHeaderBytes + 8;
    constexpr std::size_t kInfoBytesMax = 4096;
    return message.size() >= kFixedBytes && message.size() <= kFixedBytes + kInfoBytesMax &&
           StructReader(message).u32(20) == message.size() - kFixedBytes;
}

}  // namespace votequorum
