// StoredState: what a store must hold after a series of batches. It shares the files' content with
// the tree, so it is cheap to keep. A damaged database is checked against it and rewritten from it.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "cfs/core/tree/store.h"

namespace cfs {

class StoredState {
  public:
    StoredState() = default;
    explicit StoredState(const Store::Loaded& loaded) { apply(as_batch(loaded)); }

    // The one batch that turns an empty store into `loaded`.
    [[nodiscard]] static Batch as_batch(const Store::Loaded& loaded) {
        Batch batch;
        batch.records = loaded.image.records;
        for (const EntryRef& entry : loaded.image.entries) {
            batch.changes.push_back({entry->inode, nullptr, entry});
        }
        batch.parts = loaded.image.parts;
        batch.limits = loaded.image.limits;
        batch.floors = loaded.image.floors;
        batch.adoption = true;
        batch.promise = loaded.promise;
        return batch;
    }

    void apply(const Batch& batch) {
        Image& image = rest_.image;
        if (batch.adoption) {
            image.records.clear();
            parts_.clear();
        }
        image.records.insert(image.records.end(), batch.records.begin(), batch.records.end());
        const auto old = [&](const Record& each) {
            return each.position.index < batch.oldest_index;
        };
        if (!image.records.empty() && old(image.records.front())) {
            std::erase_if(image.records, old);
        }
        for (const TreeChange& change : batch.changes) {
            if (change.after) {
                entries_[change.inode] = change.after;
            } else {
                entries_.erase(change.inode);
            }
        }
        for (const Part& part : batch.parts) {
            if (part.ranges) {
                parts_[{part.id, part.sequence}] = part;
            } else {
                parts_.erase(PartKey{part.id, part.sequence});
            }
        }
        image.limits = batch.limits.value_or(image.limits);
        if (batch.floors) {
            image.floors = *batch.floors;
        }
        if (batch.promise) {
            rest_.promise = *batch.promise;
        }
    }

    [[nodiscard]] Store::Loaded load() const {
        Store::Loaded loaded = rest_;
        for (const auto& [inode, entry] : entries_) {
            loaded.image.entries.push_back(entry);
        }
        for (const auto& [key, part] : parts_) {
            loaded.image.parts.push_back(part);
        }
        return loaded;
    }

    // Null if there is none.
    [[nodiscard]] EntryRef find(Inode inode) const {
        const auto found = entries_.find(inode);
        return found == entries_.end() ? nullptr : found->second;
    }
    [[nodiscard]] const Promise& promise() const noexcept { return rest_.promise; }
    [[nodiscard]] Position position_after(const Batch& batch) const {
        const bool moves = batch.adoption || !batch.records.empty();
        const auto& records = moves ? batch.records : rest_.image.records;
        return records.empty() ? Position{} : records.back().position;
    }

  private:
    using PartKey = std::pair<WriteId, std::uint32_t>;

    Store::Loaded rest_;  // without entries and parts
    std::map<Inode, EntryRef> entries_;
    std::map<PartKey, Part> parts_;
};

}  // namespace cfs
