#include "sim/checkers/safe_delivery.h"

#include <utility>

namespace sim {

void SafeDelivery::on(const Configured& event) {
    last_[event.where.node] = event;
    if (!event.regular) {
        return;
    }
    const NodeMask self = mask_of(event.where.node);
    const RingId from = std::exchange(rings_of_[event.where.node], event.ring);
    const auto left = rings_.find(from);
    if (left == rings_.end()) {
        return;
    }
    left->second.gone |= self;
    for (const auto& [index, promise] : left->second.promises) {
        if ((promise.to & ~promise.kept & self) != 0) {
            const auto* ring = ledger_->find(from);
            violate(event.where, "E7.1",
                    "left ring " + text(from) + " without message " + text(ring->base + index + 1) +
                        ", which others delivered as safe to it");
            return;
        }
    }
}

void SafeDelivery::check_held(const Delivered& event, const Ledger::Ring& ring,
                              const Ledger::Entry& entry) {
    const Configured& now = last_[event.where.node];
    if (const NodeMask without = now.members & ~entry.holders; without != 0) {
        violate(event.where, "E7.1",
                "safe message " + text(event.seq) + " of ring " + text(event.ring) +
                    " delivered in " + members_text(now.members) + ", but " +
                    members_text(without) + " never had it");
    }
    if (now.regular && (ring.members & ~ring.installed) != 0) {
        violate(event.where, "E7.2",
                "safe message " + text(event.seq) + " delivered in ring " + text(event.ring) +
                    " that " + members_text(ring.members & ~ring.installed) + " never installed");
    }
}

void SafeDelivery::note_promise(const Delivered& event, const Ledger::Ring& truth) {
    const auto [found, first] = rings_.try_emplace(event.ring);
    if (first) {
        applies("E7");  // once for each ring
    }
    Ring& ring = found->second;
    const std::uint32_t index = event.seq - truth.base - 1;
    Promise& promise = ring.promises[index];
    promise.to |= last_[event.where.node].members;
    promise.kept |= mask_of(event.where.node);
    if (const NodeMask without = promise.to & ~promise.kept & ring.gone; without != 0) {
        violate(event.where, "E7.1",
                "safe message " + text(event.seq) + " of ring " + text(event.ring) +
                    " delivered to " + members_text(promise.to) + ", but " + members_text(without) +
                    " went on without it");
    }
    // Once all members have delivered it, none can leave without it, and a further delivery is a
    // violation that MessageOrder reports.
    if (((truth.members | promise.to) & ~promise.kept) == 0) {
        ring.promises.erase(index);
    }
}

void SafeDelivery::on(const Delivered& event) {
    if (event.guarantee != Guarantee::kSafe && !event.asked_safe) {
        return;
    }
    const auto* ring = ledger_->find(event.ring);
    const auto entry = ledger_->find(event.ring, event.seq);
    if (ring == nullptr || !entry) {
        return;  // MessageOrder reports it
    }
    check_held(event, *ring, *entry);
    note_promise(event, *ring);
}

}  // namespace sim
