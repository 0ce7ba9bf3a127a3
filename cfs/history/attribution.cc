#include "cfs/history/attribution.h"

#include <algorithm>
#include <utility>

namespace cfs::file_history {

std::vector<Attributed> Attribution::match(const std::vector<FileChange>& changes,
                                           std::vector<AuthorNote> notes,
                                           std::uint64_t tree_version, std::uint64_t now) {
    for (const FileChange& change : changes) {
        if (change.made_by) {
            changes_[change.version.id] = {*change.made_by, now};
        }
    }
    for (AuthorNote& note : notes) {
        notes_.push_back({std::move(note), now});
    }
    const auto key_of = [](const WaitingNote& each) -> const OperationKey& {
        return each.note.operation;
    };
    if (!std::ranges::is_sorted(notes_, {}, key_of)) {
        std::ranges::sort(notes_, {}, key_of);
    }
    const auto is_overdue = [now](std::uint64_t since) {
        return std::max(now, since) - std::min(now, since) > kWaitSeconds;
    };
    std::vector<Attributed> found;
    for (auto each = changes_.begin(); each != changes_.end();) {
        const auto& [id, change] = *each;
        const auto note = std::ranges::lower_bound(notes_, change.operation, {}, key_of);
        const bool named = note != notes_.end() && key_of(*note) == change.operation;
        if (named) {
            found.push_back({id, note->note.author});
        }
        each = named || is_overdue(change.since) ? changes_.erase(each) : std::next(each);
    }
    while (changes_.size() > kWaitingMax) {
        changes_.erase(changes_.begin());
    }
    std::erase_if(notes_, [&](const WaitingNote& each) {
        return key_of(each).version <= tree_version || is_overdue(each.since);
    });
    notes_.resize(std::min(notes_.size(), kWaitingMax));
    return found;
}

}  // namespace cfs::file_history
