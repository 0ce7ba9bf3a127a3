#include "totem/api/cpg_events.h"

#include <array>

namespace totem::ipc {

using group::CpgAddress;
using group::CpgChange;
using group::CpgMessage;
using group::CpgPart;
using group::CpgProcess;
using group::GroupName;

namespace {

constexpr std::uint32_t kChangeEvent = 4;
constexpr std::uint32_t kDeliverEvent = 5;
constexpr std::uint32_t kPartialDeliverEvent = 17;

constexpr std::size_t kChangeHeadBytes = 184;
constexpr std::size_t kDeliverHeadBytes = 184;
constexpr std::size_t kPartialDeliverHeadBytes = 200;

}  // namespace

void put_group(MessageBuilder& message, std::size_t offset, const GroupName& group) {
    message.u32(offset, group.length()).bytes(offset + 8, group.bytes());
}

void put_address(MessageBuilder& message, std::size_t offset, CpgProcess process,
                 std::uint32_t reason) {
    message.u32(offset, raw(process.node)).u32(offset + 8, process.pid).u32(offset + 16, reason);
}

ClientMessage change_event(const CpgChange& change, FramePool& pool) {
    const auto members = bounded(change.members);
    const auto left = bounded(change.left);
    const auto joined = bounded(change.joined);
    const std::size_t count = members.size() + left.size() + joined.size();
    MessageBuilder event({}, ClientMessage::Kind::kEvent, kChangeEvent,
                         kChangeHeadBytes + count * kCpgAddressBytes, pool);
    put_group(event, 24, change.group);
    event.u32(160, static_cast<std::uint32_t>(members.size()));
    event.u32(168, static_cast<std::uint32_t>(joined.size()));
    event.u32(176, static_cast<std::uint32_t>(left.size()));
    std::size_t at = kChangeHeadBytes;
    for (const CpgProcess process : members) {
        put_address(event, at, process, 0);
        at += kCpgAddressBytes;
    }
    for (const auto list : {left, joined}) {
        for (const CpgAddress& address : list) {
            put_address(event, at, address.process, static_cast<std::uint32_t>(address.reason));
            at += kCpgAddressBytes;
        }
    }
    return event.take();
}

ClientMessage message_event(const CpgMessage& message) {
    std::array<std::byte, kPartialDeliverHeadBytes> head{};
    message.group.write(head, 24);
    group::StructWriter writer(head);
    writer.u32(160, message.total_bytes);
    if (message.part == CpgPart::kWhole) {
        writer.u32(168, raw(message.sender.node));
        writer.u32(176, message.sender.pid);
        return event_with_body({}, kDeliverEvent, std::span(head).first(kDeliverHeadBytes),
                               message.payload);
    }
    writer.u32(168, static_cast<std::uint32_t>(message.payload.size()));
    writer.u32(176, raw(message.sender.node));
    writer.u32(184, message.sender.pid);
    writer.u32(192, static_cast<std::uint32_t>(message.part));
    return event_with_body({}, kPartialDeliverEvent, head, message.payload);
}

}  // namespace totem::ipc
