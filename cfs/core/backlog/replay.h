// What a start makes of the backlog's file that the last run has left.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "cfs/core/backlog/backlog_format.h"

namespace cfs {

inline constexpr std::string_view kReasonBacklog = "a backlog that does not fit the database";

struct Replay {
    enum class File : std::uint8_t {
        kNone,
        kFits,
        kMisfit,      // it is not replayed: the batches only store its files as saved changes
        kUnreadable,  // the host must move it away
    };
    File file = File::kNone;
    StoreFingerprint follows{};    // the database
    std::vector<Batch> batches{};  // what the database still has to store
    Store::Loaded content{};       // of the database after them
};

// `file` is empty if there is none. `time` dates saved changes, in seconds.
[[nodiscard]] Replay replay_backlog(Store::Loaded stored, Bytes file, std::uint64_t time);

}  // namespace cfs
