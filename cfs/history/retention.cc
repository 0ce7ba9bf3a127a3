#include "cfs/history/retention.h"

#include <algorithm>
#include <functional>
#include <queue>
#include <ranges>
#include <tuple>
#include <unordered_map>
#include <utility>

namespace cfs::file_history {

namespace {

using Versions = std::vector<const Kept*>;

// Brief versions that compete for space together, newest first.
struct Account {
    Versions versions;
    std::uint64_t bytes = 0;

    void add(const Kept& version) {
        versions.push_back(&version);
        bytes += version.bytes;
    }
};

class Selection {
  public:
    // `file` is newest first.
    void add_file(const Versions& file) {
        // Files that came and went, each under a name of its own, must not get an account each.
        const bool transient = file.size() == 1 || (!file.front()->exists &&
                                                    std::ranges::none_of(file, &Kept::lasting));
        Account own;
        for (const Kept* version : file) {
            if (transient) {
                accounts_.front().add(*version);
            } else if (version->lasting || version == file.front()) {
                rest_.push_back(version);
            } else if (own.versions.size() < kBriefVersionsPerFile) {
                own.add(*version);
            } else {
                expire(*version);
                continue;
            }
            total_ += version->bytes;
        }
        if (!own.versions.empty()) {
            accounts_.push_back(std::move(own));
        }
    }

    void expire(const Kept& version) { expired_.push_back(version.id); }

    [[nodiscard]] std::vector<std::uint64_t> fit_into(std::uint64_t bytes) {
        if (total_ > bytes) {
            const std::uint64_t target = bytes - bytes / 8;
            shrink_accounts(target, bytes / 4);
            shrink_rest(target);
        }
        return std::move(expired_);
    }

  private:
    // The largest account loses its oldest version, again and again.
    void shrink_accounts(std::uint64_t target, std::uint64_t allowance) {
        std::ranges::sort(accounts_.front().versions, std::greater<>{}, &Kept::id);
        std::priority_queue<std::pair<std::uint64_t, std::size_t>> largest;
        std::uint64_t brief = 0;
        for (std::size_t i = 0; i < accounts_.size(); ++i) {
            largest.emplace(accounts_[i].bytes, i);
            brief += accounts_[i].bytes;
        }
        while (total_ > target && brief > allowance) {
            const std::size_t i = largest.top().second;
            largest.pop();
            const Kept& oldest = *accounts_[i].versions.back();
            accounts_[i].versions.pop_back();
            accounts_[i].bytes -= oldest.bytes;
            brief -= oldest.bytes;
            total_ -= oldest.bytes;
            expire(oldest);
            largest.emplace(accounts_[i].bytes, i);
        }
    }

    void shrink_rest(std::uint64_t target) {
        std::ranges::sort(rest_, {},
                          [](const Kept* each) { return std::tuple(each->since, each->id); });
        for (auto each = rest_.begin(); each != rest_.end() && total_ > target; ++each) {
            total_ -= (*each)->bytes;
            expire(**each);
        }
    }

    std::vector<Account> accounts_ =
        std::vector<Account>(1);  // the first is shared by transient files
    Versions rest_;               // lasting versions, and the newest of each file
    std::uint64_t total_ = 0;     // of all that are not expired
    std::vector<std::uint64_t> expired_;
};

}  // namespace

std::vector<std::uint64_t> select_expired(const std::vector<Kept>& versions,
                                          const Retention& retention, std::uint64_t now) {
    Selection selection;
    std::unordered_map<std::uint64_t, Versions> files;
    for (const auto& version : std::views::reverse(versions)) {
        if (now > version.since && now - version.since > retention.seconds) {
            selection.expire(version);
        } else {
            files[version.file].push_back(&version);
        }
    }
    for (const auto& file : files) {
        selection.add_file(file.second);
    }
    return selection.fit_into(retention.bytes);
}

}  // namespace cfs::file_history
