#include "pvecm/history/missed_changes.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "pvecm/conflict/files_report.h"
#include "totem/core/text.h"

namespace pvecm::history {

namespace {

// Beyond a full log, a list is read on while it fills gaps. That is far quicker than a question
// about each file.
constexpr std::size_t kIdleVersionsMax = 200;
// The order of a list is that of the changes, whose times come from several clocks.
constexpr std::uint64_t kClockMarginSeconds = 600;

// Without the number, which can differ between nodes after two sides have written.
std::size_t change_key(const FileVersion& version) {
    return std::hash<std::string>{}(totem::text("{} {} {} {} {} {} {}", version.time, version.node,
                                                version.exists, version.owner_only, version.size,
                                                version.digest, version.path));
}

// Each node merges the quick changes of a file in its own way, so their second counts as one.
std::size_t burst_key(const FileVersion& version) {
    return std::hash<std::string>{}(totem::text("{} {}", version.time, version.path));
}

}  // namespace

MissedChanges::Record MissedChanges::record_of(const FileVersion& version) {
    if (!version.exact) {
        return Record::kInexact;
    }
    return version.author.is_known() ? Record::kComplete : Record::kWithoutAuthor;
}

MissedChanges::Record MissedChanges::known(const FileVersion& version) const {
    const auto found = records_.find(change_key(version));
    if (found != records_.end()) {
        return found->second;
    }
    return records_.contains(burst_key(version)) ? Record::kComplete : Record::kNone;
}

Cfsd::Result<void> MissedChanges::fetch() {
    if (own_->others().empty()) {
        return {};
    }
    // Versions of other times and authors tell which ones count: one that undid a discarded change
    // has the old time of its file.
    const cfs::control::HistoryFilter wide{.guest = lines_.filter().guest};
    LogLines own_lines = lines_;
    const auto searched = own_->search(lines_.path(), wide, [&](const FileVersion& version) {
        note_own(version);
        if (version.exact && !own_lines.take(version) && own_lines.is_full()) {
            horizon_ = version.number;
        }
        return horizon_ == 0 && !is_before_period(version);
    });
    if (!searched) {
        return std::unexpected{searched.error()};
    }
    for (const FileHistory::Other& other : own_->others()) {
        Reading reading{lines_};
        const auto done =
            own_->on(other.node).search(lines_.path(), wide, [&](const FileVersion& version) {
                return take_other(reading, version);
            });
        for (const auto& [key, record] : reading.added) {
            records_[key] = record;
        }
        if (done) {
            answered_.push_back(other.node);
        } else {
            errors_ += "\n    " + printable_path(done.error().text);
        }
    }
    return {};
}

std::string MissedChanges::silence() const {
    return answered_.empty() ? own_->silence() + errors_ : "";
}

bool MissedChanges::is_before_period(const FileVersion& version) const {
    return version.exact && version.time + kClockMarginSeconds < lines_.filter().since;
}

void MissedChanges::note_own(const FileVersion& version) {
    Record& record = records_[change_key(version)];
    record = std::max(record, record_of(version));
    if (version.changes > 1) {
        records_[burst_key(version)] = Record::kComplete;
    }
    if (const auto gaps = gaps_.find(version.path); gaps != gaps_.end()) {
        Gap& newer = gaps->second.back();
        newer.floor = newer.floor == 0 ? version.number : newer.floor;
    }
    if (!version.exact) {
        gaps_[version.path].push_back({version});
        open_gaps_ += 1;
    }
}

bool MissedChanges::take_other(Reading& reading, const FileVersion& version) {
    if ((version.exact && version.number < horizon_) || is_before_period(version)) {
        return false;
    }
    const bool fills = version.exact && fill_gap(version);
    const Record before = known(version);
    if (fills || (version.exact && before > Record::kInexact)) {
        reading.doubtful.erase(version.path);
    }
    // A file as it was found is the version to go back to, if its first change was a mistake.
    const bool counts = !reading.doubtful.contains(version.path) &&
                        (version.exact || version.action == cfs::control::action::kFound);
    if (counts && record_of(version) > before && (before != Record::kInexact || fills)) {
        add(version);
        reading.added[change_key(version)] = record_of(version);
    }
    if (!version.exact) {
        reading.doubtful.insert(version.path);
    } else if (counts) {
        reading.lines.take(version);
    }
    reading.idle = fills ? 0 : reading.idle + 1;
    return !reading.lines.is_full() || (open_gaps_ != 0 && reading.idle < kIdleVersionsMax);
}

// As FileHistory::counterpart(). A gap that only undid a discarded change has its floor above.
bool MissedChanges::fill_gap(const FileVersion& version) {
    const auto gaps = gaps_.find(version.path);
    if (gaps == gaps_.end()) {
        return false;
    }
    const auto gap = std::ranges::find_if(gaps->second, [&](const Gap& each) {
        const FileVersion& own = each.version;
        return version.number > each.floor && (version.number <= own.number || own.time == 0) &&
               version.exists == own.exists && version.digest == own.digest;
    });
    if (gap == gaps->second.end()) {
        return false;
    }
    open_gaps_ -= std::exchange(gap->filled, true) ? 0U : 1U;
    return true;
}

void MissedChanges::add(const FileVersion& version) {
    auto [worse, end] = missed_.equal_range(version.number);
    worse = std::find_if(worse, end,
                         [&](const auto& each) { return each.second.path == version.path; });
    if (worse != end) {
        worse->second = version;
    } else {
        missed_.emplace(version.number, version);
    }
    improved_.insert(change_key(version));
    cfs::control::HistoryFilter anyone = lines_.filter();
    anyone.by.clear();
    unknown_authors_ = unknown_authors_ ||
                       (record_of(version) == Record::kWithoutAuthor && passes(version, anyone));
}

bool MissedChanges::replaces(const FileVersion& version) {
    if (version.exact) {
        return improved_.contains(change_key(version));  // also if it was made during fetch()
    }
    const auto gaps = gaps_.find(version.path);
    const auto is_filled = [&](const Gap& gap) {
        return gap.filled && gap.version.number == version.number;
    };
    return (gaps != gaps_.end() && std::ranges::any_of(gaps->second, is_filled)) ||
           look_up(version);
}

// For a change that lies before the part of the lists that was read.
bool MissedChanges::look_up(const FileVersion& version) {
    std::optional<FileVersion> real;
    for (const std::uint32_t node : answered_) {
        real = real ? real : own_->on(node).counterpart(version);
    }
    if (!real) {
        return false;
    }
    std::uint64_t floor = 0;
    const auto visited = own_->visit(version.path, [&](const FileVersion& own) {
        floor = own.path == version.path && own.number < version.number ? own.number : 0;
        return floor == 0;
    });
    if (!visited || floor >= real->number) {
        return false;
    }
    if (known(*real) <= Record::kInexact) {
        add(*real);
        records_[change_key(*real)] = record_of(*real);
    }
    return true;
}

std::vector<FileVersion> MissedChanges::take_above(std::uint64_t number) {
    const std::ranges::subrange above(missed_.begin(), missed_.lower_bound(number));
    auto versions = above | std::views::values | std::ranges::to<std::vector>();
    missed_.erase(above.begin(), above.end());
    return versions;
}

}  // namespace pvecm::history
