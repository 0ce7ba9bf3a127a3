#include "health/timeline.h"

namespace health {

std::vector<const Event*> Timeline::all(const Query& query) const {
    const bool lasts = query.kind == Kind::kPaused || query.kind == Kind::kDisk;
    std::vector<const Event*> found;
    for (const Event& event : events()) {
        if (event.kind == query.kind && (query.node == kNoNode || event.node == query.node) &&
            (query.peer == kNoNode || event.peer == query.peer) &&
            (query.what.empty() || event.what == query.what) && event.time >= query.period.from &&
            event.time - (lasts ? event.duration.value_or(0) : 0) <= query.period.to) {
            found.push_back(&event);
        }
    }
    return found;
}

const Event* Timeline::first(const Query& query) const {
    const auto found = all(query);
    return found.empty() ? nullptr : found.front();
}

const Event* Timeline::last(const Query& query) const {
    const auto found = all(query);
    return found.empty() ? nullptr : found.back();
}

const Event* Timeline::departure(NodeId peer, std::int64_t before) const {
    const Event* found = nullptr;
    for (const Event* change : all({Kind::kMembership, self()})) {
        found = change->id < before && contains(change->left, peer) ? change : found;
    }
    return found;
}

const Event* Timeline::arrival(NodeId peer, const Event& change) const {
    for (const Event* later : all({Kind::kMembership, self()})) {
        if (later->id >= change.id && contains(later->joined, peer)) {
            return later;
        }
    }
    return nullptr;
}

}  // namespace health
