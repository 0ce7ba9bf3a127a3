// What passes between a replica, its backlog, the disk and the file in /run. These events are no
// part of the trace.
#pragma once

#include <cstdint>
#include <memory>

#include "cfs/core/backlog/backlog.h"
#include "sim/trace/record.h"

namespace sim {

struct StoreStep {
    enum class Kind : std::uint8_t {
        kOpened,       // with `stored` and `replay`
        kAdded,        // the replica has handed over `batch`
        kCommitBegan,  // of `batch`
        kCommitEnded,  // with `ok`
        kFileWritten,  // with `ok`
        kReported,     // the replica is told whether its batch is stored, with `ok`
        kNothingToDo,  // for now
    };

    Where where{};
    Kind kind{};
    bool ok = true;
    std::shared_ptr<const cfs::Batch> batch{};
    // These are valid while the event is published.
    const cfs::Store::Loaded* stored = nullptr;
    const cfs::Replay* replay = nullptr;
};

}  // namespace sim
