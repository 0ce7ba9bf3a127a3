#include "health/timeline.h"

namespace health {

const Stamped<Membership>* Timeline::departure(NodeId peer, std::int64_t before) const {
    const Stamped<Membership>* found = nullptr;
    for (const auto* change : all<Membership>({self()})) {
        found = change->id < before && contains(change->left, peer) ? change : found;
    }
    return found;
}

const Stamped<Membership>* Timeline::arrival(NodeId peer, const Stamped<Membership>& change) const {
    for (const auto* later : all<Membership>({self()})) {
        if (later->id >= change.id && contains(later->joined, peer)) {
            return later;
        }
    }
    return nullptr;
}

}  // namespace health
