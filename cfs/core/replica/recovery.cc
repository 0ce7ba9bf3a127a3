#include "cfs/core/replica/recovery.h"

#include <algorithm>

#include "cfs/core/replica/codec/wire_fields.h"
#include "cfs/core/replica/promise_record.h"

namespace cfs {

StoreMark mark_of(const Promise& promise, const Position& position) {
    return {promise.epoch, std::max(position, lost_position(promise).value_or(position))};
}

Promise promise_after_damage(const std::optional<StoreMark>& mark) {
    PromiseRecord record;
    record.newcomer = true;
    record.lost = mark ? mark->position : Position{wire::kNumberCeiling - 1, 0};
    // A record is stored only with a promise.
    return {std::max<std::uint64_t>(mark ? mark->promise : 0, 1), encode(record)};
}

std::optional<Position> lost_position(const Promise& promise) {
    const auto record = decode_promise_record(promise.record);
    return record ? record->lost : std::nullopt;
}

Promise promise_after_accepting(const Promise& older, std::uint64_t highest,
                                const std::optional<Position>& lost) {
    auto record = decode_promise_record(older.record);
    if (older.epoch == 0 || !record) {
        return older;
    }
    record->newcomer = true;
    record->lost = lost;
    return {std::max(older.epoch, highest), encode(*record)};
}

}  // namespace cfs
