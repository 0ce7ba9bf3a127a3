#include "totemd/slow_work.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "totem/core/text.h"

namespace totem::daemon {

SlowWork::SlowWork(boost::asio::io_context& io, Say say) : timer_(io), say_(std::move(say)) {}

void SlowWork::begin(const std::string& what, std::string_view suspect) {
    under_way_.try_emplace(what, Work{Clock::now(), std::string(suspect)});
    wait();
}

void SlowWork::end(const std::string& what) {
    const auto found = under_way_.find(what);
    if (found == under_way_.end()) {
        return;
    }
    if (found->second.told) {
        const std::chrono::duration<double> took = Clock::now() - found->second.since;
        say_(totem::text("Done after {:.1f} s: {}", took.count(), what));
    }
    under_way_.erase(found);
    wait();
}

void SlowWork::wait() {
    std::optional<Clock::time_point> first;
    for (const auto& [what, work] : under_way_) {
        if (!work.told) {
            first = std::min(first.value_or(work.since), work.since);
        }
    }
    if (!first) {
        timer_.cancel();
        return;
    }
    timer_.expires_at(*first + kPatience);
    timer_.async_wait([this](const boost::system::error_code& error) {
        if (!error) {
            look();
        }
    });
}

void SlowWork::look() {
    const auto now = Clock::now();
    for (auto& [what, work] : under_way_) {
        if (!work.told && now - work.since >= kPatience) {
            work.told = true;
            say_(totem::text("Not done within {} s, is the {} stuck? Still {}", kPatience.count(),
                             work.suspect, what));
        }
    }
    wait();
}

}  // namespace totem::daemon
