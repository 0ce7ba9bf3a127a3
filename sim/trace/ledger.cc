#include "sim/trace/ledger.h"

namespace sim {

namespace {

// A number this far behind a ring's last is not a message but nonsense (a bug under test).
constexpr std::uint32_t kFarthest = 1U << 22U;
// Older entries of a ring seldom change, and are packed.
constexpr std::size_t kRecentEntries = 1024;

}  // namespace

Ledger::Ring& Ledger::ring(const RingId& id) {
    if (cached_ == nullptr || !(cached_id_ == id)) {
        cached_ = &rings_[id];
        cached_->base = first_;
        cached_id_ = id;
    }
    return *cached_;
}

Ledger::OldEntry Ledger::pack(const Entry& entry) {
    const auto [kind, added] =
        kind_numbers_.try_emplace({entry.holders, entry.node, entry.life, entry.guarantee,
                                   entry.known, entry.recovery, entry.bytes_known},
                                  static_cast<std::uint32_t>(kinds_.size()));
    if (added) {
        kinds_.push_back(entry);
    }
    return {entry.hash, entry.size, kind->second};
}

Ledger::Entry Ledger::at(const Ring& ring, std::size_t index) const {
    if (index >= ring.old.size()) {
        return ring.recent[index - ring.old.size()];
    }
    const OldEntry& old = ring.old[index];
    Entry entry = kinds_[old.kind];
    entry.hash = old.hash;
    entry.size = old.size;
    return entry;
}

template <typename Change>
void Ledger::change_entry(const RingId& id, Seq seq, const Change& change) {
    Ring& found = ring(id);
    const std::uint32_t number = seq - found.base;
    if (number == 0 || number > found.size() + kFarthest) {
        return;
    }
    while (found.size() < number) {
        found.recent.emplace_back();
        if (found.recent.size() > kRecentEntries) {
            found.old.push_back(pack(found.recent.front()));
            found.recent.pop_front();
        }
    }
    if (number > found.old.size()) {
        change(found.recent[number - 1 - found.old.size()]);
        return;
    }
    Entry entry = at(found, number - 1);
    change(entry);
    found.old[number - 1] = pack(entry);
}

void Ledger::on(const Originated& event) {
    change_entry(event.ring, event.seq, [&event](Entry& entry) {
        if (!entry.known) {
            entry.known = true;
            entry.recovery = event.recovery;
            entry.guarantee = event.guarantee;
            entry.node = event.where.node;
            entry.life = event.where.life;
        }
        if (event.bytes_known && !entry.bytes_known) {
            entry.bytes_known = true;
            entry.recovery = event.recovery;
            entry.guarantee = event.guarantee;
            entry.hash = event.hash;
            entry.size = event.size;
        }
        entry.holders |= mask_of(event.where.node);
    });
}

void Ledger::on(const Held& event) {
    change_entry(event.ring, event.seq,
                 [&event](Entry& entry) { entry.holders |= mask_of(event.where.node); });
}

void Ledger::on(const Configured& event) {
    if (event.regular) {
        Ring& installed = ring(event.ring);
        installed.members = event.members;
        installed.installed |= mask_of(event.where.node);
    }
}

const Ledger::Ring* Ledger::find(const RingId& ring) const {
    const auto found = rings_.find(ring);
    return found == rings_.end() ? nullptr : &found->second;
}

std::optional<Ledger::Entry> Ledger::find(const RingId& id, Seq seq) const {
    const Ring* const found = cached_ != nullptr && cached_id_ == id ? cached_ : find(id);
    if (found == nullptr) {
        return std::nullopt;
    }
    const std::uint32_t number = seq - found->base;
    return number == 0 || number > found->size() ? std::nullopt
                                                 : std::optional(at(*found, number - 1));
}

}  // namespace sim
