// The format of the backlog's file: a header, and then segments with a batch each. A segment names
// the content of the database that its batch follows, so the file fits no other.
//
// Source: docs/internals/files.md, "The backlog".
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "cfs/core/tree/store.h"

namespace cfs {

inline constexpr std::uint32_t kBacklogFormat = 1;

// Identifies what a store holds.
struct StoreFingerprint {
    Digest state{};  // of the last record
    Digest promise{};
    friend bool operator==(const StoreFingerprint&, const StoreFingerprint&) = default;

    [[nodiscard]] static StoreFingerprint of(const Store::Loaded& stored);
    [[nodiscard]] StoreFingerprint after(const Batch& batch) const;
};

struct BacklogSegment {
    StoreFingerprint follows;
    Batch batch;  // its changes have no `before`
};

[[nodiscard]] std::vector<std::byte> backlog_header();
void append_segment(std::vector<std::byte>& out, const StoreFingerprint& follows,
                    const Batch& batch);
// Drops an incomplete last segment, whose batch was never reported. Absent if the file is damaged
// in another way, or has another format.
[[nodiscard]] std::optional<std::vector<BacklogSegment>> decode_backlog(Bytes file);

}  // namespace cfs
