// DiskLog: the batches that a simulated disk has written, and the state that they make.
//
// Durable batches are folded into that state as they come. They are kept one by one only if the
// disk may go back to any of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "cfs/core/tree/stored_state.h"
#include "sim/node/store_log.h"
#include "sim/trace/file_record.h"

namespace sim {

class DiskLog {
  public:
    // A state and its promise.
    struct Held {
        FilePlace place;
        std::uint64_t promise = 0;
        void follow(const cfs::Batch& batch);
    };

    void add(BatchRef batch) { open_.push_back(std::move(batch)); }
    // The first `count` batches are durable. Without `keep`, cut() can no longer part them.
    void fold(std::size_t count, bool keep);
    // Leaves the first `count` batches.
    void cut(std::size_t count);

    [[nodiscard]] std::size_t size() const noexcept { return folded_.count + open_.size(); }
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }
    // It must not be folded yet.
    [[nodiscard]] const cfs::Batch& last() const { return *open_.back(); }
    [[nodiscard]] cfs::Store::Loaded load() const;
    [[nodiscard]] Held held() const;
    // Oldest first.
    [[nodiscard]] std::vector<const cfs::Aside*> asides() const;

  private:
    struct Folded {
        std::size_t count = 0;
        cfs::StoredState state;
        Held held;
        std::vector<std::shared_ptr<const cfs::Aside>> asides;
        StoreLog kept;
    };

    Folded folded_;
    StoreLog open_;  // those that follow
};

}  // namespace sim
