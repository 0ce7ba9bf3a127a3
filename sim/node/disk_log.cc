#include "sim/node/disk_log.h"

#include <utility>

#include "totem/core/check.h"

namespace sim {

void DiskLog::Held::follow(const cfs::Batch& batch) {
    promise = batch.promise ? batch.promise->epoch : promise;
    if (!batch.records.empty()) {
        place = {batch.records.back().position, batch.records.back().state};
    } else if (batch.adoption) {
        place = {};
    }
}

void DiskLog::fold(std::size_t count, bool keep) {
    auto next = open_.begin();
    for (; folded_.count < count; ++folded_.count, ++next) {
        const cfs::Batch& batch = **next;
        folded_.state.apply(batch);
        folded_.held.follow(batch);
        if (batch.aside) {
            folded_.asides.push_back(std::make_shared<const cfs::Aside>(*batch.aside));
        }
        if (keep) {
            folded_.kept.push_back(*next);
        }
    }
    open_.erase(open_.begin(), next);
}

void DiskLog::cut(std::size_t count) {
    if (count < folded_.count) {
        TOTEM_CHECK(count == 0 || folded_.kept.size() == folded_.count);
        open_ = std::exchange(folded_, {}).kept;
    }
    open_.resize(count - folded_.count);
}

cfs::Store::Loaded DiskLog::load() const {
    cfs::StoredState state = folded_.state;
    for (const BatchRef& batch : open_) {
        state.apply(*batch);
    }
    return state.load();
}

DiskLog::Held DiskLog::held() const {
    Held held = folded_.held;
    for (const BatchRef& batch : open_) {
        held.follow(*batch);
    }
    return held;
}

std::vector<const cfs::Aside*> DiskLog::asides() const {
    std::vector<const cfs::Aside*> asides;
    asides.reserve(folded_.asides.size());
    for (const auto& aside : folded_.asides) {
        asides.push_back(aside.get());
    }
    for (const auto& [number, aside] : asides_of(open_)) {
        asides.push_back(aside);
    }
    return asides;
}

}  // namespace sim
