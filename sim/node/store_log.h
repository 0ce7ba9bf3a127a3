// Batches in the order of their commits, and what a store that holds them loads.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cfs/core/tree/stored_state.h"

namespace sim {

using BatchRef = std::shared_ptr<const cfs::Batch>;
using StoreLog = std::vector<BatchRef>;

inline cfs::Store::Loaded fold(const StoreLog& log) {
    cfs::StoredState stored;
    for (const BatchRef& batch : log) {
        stored.apply(*batch);
    }
    return stored.load();
}

// What was put aside, numbered from 1 in the order of commits.
inline std::vector<std::pair<std::uint64_t, const cfs::Aside*>> asides_of(const StoreLog& log) {
    std::vector<std::pair<std::uint64_t, const cfs::Aside*>> asides;
    for (const BatchRef& batch : log) {
        if (batch->aside) {
            asides.emplace_back(asides.size() + 1, &*batch->aside);
        }
    }
    return asides;
}

}  // namespace sim
