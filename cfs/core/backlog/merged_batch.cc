#include "cfs/core/backlog/merged_batch.h"

#include <algorithm>

#include "totem/core/check.h"

namespace cfs {

void MergedBatch::add(const Batch& next) {
    TOTEM_CHECK(!next.aside || (rest_.empty() && changes_.empty()));
    if (next.adoption) {
        rest_.adoption = true;
        rest_.records.clear();
        rest_.parts.clear();
        rest_.oldest_index = 0;
    }
    rest_.records.insert(rest_.records.end(), next.records.begin(), next.records.end());
    if (next.oldest_index > rest_.oldest_index) {
        rest_.oldest_index = next.oldest_index;
        std::erase_if(rest_.records,
                      [&](const Record& each) { return each.position.index < next.oldest_index; });
    }
    for (const TreeChange& change : next.changes) {
        const auto at = changes_.try_emplace(change.inode, change).first;
        at->second.after = change.after;
        if (!at->second.before && !at->second.after) {
            changes_.erase(at);
        }
    }
    for (const Part& part : next.parts) {
        const auto adds_it = [&](const Part& each) {
            return each.ranges && each.id == part.id && each.sequence == part.sequence;
        };
        if (part.ranges || std::erase_if(rest_.parts, adds_it) == 0) {
            rest_.parts.push_back(part);
        }
    }
    const auto take = [&](auto Batch::*field) {
        if (next.*field) {
            rest_.*field = next.*field;
        }
    };
    take(&Batch::limits);
    take(&Batch::floors);
    take(&Batch::promise);
    take(&Batch::aside);
}

Batch MergedBatch::batch() const {
    Batch all = rest_;
    all.changes.reserve(changes_.size());
    for (const auto& [inode, change] : changes_) {
        all.changes.push_back(change);
    }
    return all;
}

}  // namespace cfs
