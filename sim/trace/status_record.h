// What the checker of status values, metrics and the cluster log is told.
#pragma once

#include <cstdint>
#include <string_view>

#include "cfs/core/status/status_store.h"
#include "sim/trace/record.h"

namespace sim {

struct StatusEvent {
    enum class Kind : std::uint8_t {
        kStarted,  // with an empty store
        kGone,
        kValueSet,   // by a client of this node; empty data removes the key
        kMetricSet,  // likewise
        kLogged,     // `data` is the message
        kStepped,    // the store may have changed
    };
    Where where;
    Kind kind{};
    const cfs::StatusStore* store = nullptr;  // valid until kGone
    std::string_view key{};
    std::string_view data{};
};

}  // namespace sim
