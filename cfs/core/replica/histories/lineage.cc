#include "cfs/core/replica/histories/lineage.h"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <type_traits>
#include <variant>

#include "cfs/core/tree/cluster_id.h"
#include "cfs/core/tree/ha_status.h"
#include "cfs/core/tree/operation.h"
#include "totem/core/invariant_table.h"

namespace cfs {

namespace {

template <typename Item>
void append_bounded(std::vector<Item>& items, Item item, std::size_t most) {
    if (items.size() >= most) {
        items.erase(items.begin());
    }
    items.push_back(std::move(item));
}

}  // namespace

bool names_a_lock(std::string_view path) {
    constexpr std::string_view kLocks = "/priv/lock";
    return path == kLocks || (path.starts_with(kLocks) && path.rfind('/') == kLocks.size());
}

bool is_write(const Record& record) {
    if (record.outcome.error != Errno::kOk ||
        has_kind<RequestUnlock, Unlock, DiscardChunks>(record)) {
        return false;
    }
    // Only a Put is recorded as a rename with one path, and the mount sends none for this one.
    if (has_kind<Rename>(record) && record.subject == kClusterIdPath) {
        return false;
    }
    return !has_kind<MakeDirectory, RemoveDirectory, SetTime>(record) ||
           !names_a_lock(record.subject);
}

bool is_change(const Record& record) {
    constexpr std::string_view kArrow = " -> ";
    const std::string_view paths = record.subject;
    const std::size_t arrow = paths.find(kArrow);
    const bool status =
        is_ha_status(paths.substr(0, arrow)) &&
        (arrow == std::string_view::npos || is_ha_status(paths.substr(arrow + kArrow.size())));
    return !status && is_write(record);
}

void Lineage::count(const Record& record, std::uint64_t versions) {
    // A lineage from an old record lacks these voters. All members must count alike.
    if (regular_quorum.voters.empty() && last_write().regular()) {
        changes = {};
        return;
    }
    if (changes.to + 1 != record.position.index) {
        changes = {.from = record.position.index - 1};
    }
    changes.to = record.position.index;
    if (is_change(record)) {
        changes.count += has_kind<Rename>(record) ? std::max<std::uint64_t>(versions, 1) : 1;
        changes.last = record.position;
    }
}

void Lineage::add(const EpochTerms& terms, const Position& position, bool write) {
    if (terms.succession == SuccessionName{}) {
        if (!write) {
            return;  // an override without writes has nothing to lose, and must not become a side
        }
        if (overrides.empty() || overrides.back().epoch != terms.name) {
            append_bounded(overrides, {terms.name, {}}, kOverridesMax);
            override_quorum = terms.quorum;
        }
        overrides.back().last_write = position;
        return;
    }
    if (successions.empty() || successions.back().name != terms.succession) {
        append_bounded(successions, {terms.succession, {}, {}, {}}, kSuccessionsMax);
    }
    Succession& current = successions.back();
    current.votes = terms.votes;
    current.last = position;
    if (write) {
        if (current.last_write.epoch != position.epoch) {
            regular_quorum = terms.quorum;
        }
        current.last_write = position;
    }
}

WriteMark Lineage::last_write() const {
    WriteMark last;
    for (const Succession& each : successions) {
        if (each.last_write.index != 0) {
            last = {each.name, {}, each.last_write};
        }
    }
    // At the same index, the override has acknowledged a write that was only ordered before.
    if (!overrides.empty() && overrides.back().last_write.index >= last.position.index) {
        last = {{}, overrides.back().epoch, overrides.back().last_write};
    }
    return last;
}

const Lineage::Succession* Lineage::find(SuccessionName name) const {
    const auto found = std::ranges::find(successions, name, &Succession::name);
    return found == successions.end() ? nullptr : &*found;
}

bool Lineage::reaches(const WriteMark& write) const {
    if (!write.exists()) {
        return true;
    }
    if (write.regular()) {
        const Succession* const own = find(write.succession);
        return own != nullptr && own->last >= write.position;
    }
    return std::ranges::any_of(overrides, [&](const Override& each) {
        return each.epoch == write.epoch && each.last_write.index >= write.position.index;
    });
}

bool Lineage::ends_in_override() const {
    const WriteMark write = last_write();
    return !write.regular() && write.position.epoch > regular_epoch();
}

std::uint64_t Lineage::regular_epoch() const {
    return successions.empty() ? 0 : successions.back().last.epoch;
}

std::optional<std::string_view> Lineage::broken_invariant() const {
    return totem::first_broken({
        {successions.size() <= kSuccessionsMax && overrides.size() <= kOverridesMax,
         "the lineage is too long to be read again"},
        // Such a history would not contain itself, so no member could continue it.
        {successions.empty() || successions.back().last_write <= successions.back().last,
         "the lineage ends before its last regular write"},
    });
}

std::pair<Lineage::Succession, Lineage::Succession> shared_succession(const Lineage& a,
                                                                      const Lineage& b) {
    for (const auto& succession : std::views::reverse(a.successions)) {
        if (const Lineage::Succession* const other = b.find(succession.name)) {
            return {succession, *other};
        }
    }
    // A history without any regular epoch stands at the start of the first succession.
    const auto first = [](const Lineage& lineage) {
        const Lineage::Succession* const found = lineage.find(kFirstSuccession);
        return found != nullptr ? *found : Lineage::Succession{};
    };
    if (a.successions.empty() || b.successions.empty()) {
        return {first(a), first(b)};
    }
    return {};
}

Position fork_of(const Lineage& a, const Lineage& b) {
    const auto [of_a, of_b] = shared_succession(a, b);
    Position fork = std::min(of_a.last, of_b.last);
    for (const Lineage::Override& own : a.overrides) {
        const auto other = std::ranges::find(b.overrides, own.epoch, &Lineage::Override::epoch);
        if (other != b.overrides.end()) {
            const Position both = std::min(own.last_write, other->last_write);
            fork = both.index > fork.index ? both : fork;
        }
    }
    return fork;
}

}  // namespace cfs
