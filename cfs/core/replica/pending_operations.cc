#include "cfs/core/replica/pending_operations.h"

#include <algorithm>
#include <utility>

namespace cfs {

void PendingOperations::add(PendingOperation pending) {
    bytes_ += pending.operation.size();
    pending_.push_back(std::move(pending));
}

PendingOperation* PendingOperations::find(std::uint64_t number) {
    const auto found = std::ranges::lower_bound(
        pending_, number, {}, [](const PendingOperation& pending) { return pending.id.number; });
    return found != pending_.end() && found->id.number == number ? &*found : nullptr;
}

void PendingOperations::begin_epoch() {
    for (PendingOperation& pending : pending_) {
        pending.out.reset();
        pending.turn = 0;
        pending.outcome.reset();
        pending.forgotten = false;
        pending.earlier = false;
        pending.awaits_disks = false;
    }
}

}  // namespace cfs
