// The messages of the status group: a format byte, then records. reference/pve2.md has the layout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <variant>
#include <vector>

#include "cfs/core/status/status_store.h"
#include "totem/core/result.h"

namespace cfs {

inline constexpr std::uint8_t kStatusFormat = 1;

// Asks `node` to send everything again.
struct ResendRequest {
    NodeId node = totem::kNoNode;
};

using StatusRecord = std::variant<ValueUpdate, MetricSample, LogEntry, ResendRequest>;

// Starts the message if it is empty.
void append_record(const StatusRecord& record, std::vector<std::byte>& message);

// The error says in words what is wrong.
[[nodiscard]] totem::Result<std::vector<StatusRecord>, const char*> decode_status_message(
    std::span<const std::byte> message);

}  // namespace cfs
