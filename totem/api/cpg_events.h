// What the cpg door tells its clients of groups (ipc.md 7), and the structures that it shares with
// its replies.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include "totem/api/layout.h"
#include "totem/group/cpg_types.h"

namespace totem::ipc {

inline constexpr std::size_t kCpgAddressBytes = 24;

void put_group(MessageBuilder& message, std::size_t offset, const group::GroupName& group);
void put_address(MessageBuilder& message, std::size_t offset, group::CpgProcess process,
                 std::uint32_t reason);

// Lists longer than the clients' library has room for are cut rather than let it overrun.
template <typename Item>
std::span<const Item> bounded(std::span<const Item> list) {
    return list.first(std::min(list.size(), group::kCpgMembersMax));
}

// Both without the connection that they are for.
[[nodiscard]] ClientMessage change_event(const group::CpgChange& change, FramePool& pool);
[[nodiscard]] ClientMessage message_event(const group::CpgMessage& message);

}  // namespace totem::ipc
